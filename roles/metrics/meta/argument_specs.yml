---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Metrics, transactions, profiles and errors of a shop
    description:
      - A recorder on every machine, and VictoriaMetrics on every service node.
      - Only where C(metrics_enabled) is true.
    options: &options
      metrics_enabled:
        description: Whether the environment records metrics. Set it in the inventory, for all nodes alike.
        type: bool
        default: false
      metrics_packages:
        description: Packages to install on a service node.
        type: list
        elements: str
        default: [victoria-metrics]
      metrics_keep_days:
        description: How long samples are kept. A lower value deletes the older ones.
        type: int
        default: 400
      metrics_slow_request_seconds:
        description: A request that takes so long is kept, and the next one for its path is profiled.
        type: float
        default: 1
      metrics_muted_alerts:
        description: Alert rules that are not applied; any of C(errors), C(slow), C(workers) and C(disk).
        type: list
        elements: str
        default: []
      metrics_otlp_url:
        description: Where spans go by OTLP over HTTP, such as C(https://collector.example:4318/v1/traces); empty for nowhere.
        type: str
        default: ""
      metrics_otlp_headers:
        description: Headers for that address, such as its key.
        type: dict
        no_log: true
        default: {}
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
