---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Record metrics, transactions, profiles and errors
    description:
      - Runs a recorder on every machine and VictoriaMetrics on every service node.
    options: &options
      metrics_enabled:
        description: Enable metrics. Set it for all nodes.
        type: bool
        default: false
      metrics_packages:
        description: Packages to install on service nodes.
        type: list
        elements: str
        default: [victoria-metrics]
      metrics_keep_days:
        description: Sample retention in days. Lowering it deletes older samples.
        type: int
        default: 400
      metrics_slow_request_seconds:
        description: Duration in seconds above which a request is stored and the next one for its path is profiled.
        type: float
        default: 1
      metrics_muted_alerts:
        description: Alert rules to disable, from C(errors), C(slow), C(workers) and C(disk).
        type: list
        elements: str
        default: []
      metrics_otlp_url:
        description: OTLP/HTTP endpoint for spans, such as C(https://collector.example:4318/v1/traces).
        type: str
        default: ""
      metrics_otlp_headers:
        description: Headers for that endpoint, such as an API key.
        type: dict
        no_log: true
        default: {}
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
