---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    metrics - with ``metrics_enabled`` the nodes record samples, transactions by route, profiles, slow statements and errors.
    ``trivet metrics``, ``errors``, ``trace``, ``profile`` and the console show them.
  - alerts - ``agent_alert_receivers`` takes mail, Slack, Teams, webhooks and commands. ``trivet alert test`` tries them.
  - autoscale - ``trivet autoscale`` adds and takes away web nodes as the load asks, within ``trivet_autoscale``.
