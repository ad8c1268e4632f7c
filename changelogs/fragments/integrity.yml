---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - guard - a new administrator, role, integration, trigger, script in the configuration or in CMS content, or script file in a
    shared mount raises an alert. ``trivet guard changes`` lists them, and ``trivet guard accept`` removes them from the list.
  - guard - more than ``agent_payment_alert_attempts`` payment attempts in ten minutes raise an alert.
