---
# SPDX-License-Identifier: GPL-3.0-or-later
# Stop the healer first, or it would restart the agent.
- name: Stop the agent
  trivet.commerce.unit:
    name: [trivet-heal.service, trivet-agent.service]
    state: stopped
