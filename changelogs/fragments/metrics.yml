---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - >-
    metrics - with ``metrics_enabled`` the nodes record samples, transactions by route, profiles, slow statements and errors.
    ``trivet metrics``, ``debug errors``, ``debug trace``, ``debug profile`` and the console show them.
  - alerts - ``agent_alert_receivers`` supports mail, Slack, Teams, webhooks and commands. ``trivet test alert`` sends a test alert.
  - web autoscale - adds and removes web nodes according to the load, within the limits of ``trivet_autoscale``.
