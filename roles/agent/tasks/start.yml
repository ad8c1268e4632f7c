---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Apply pending changes to the agent
  trivet.commerce.reload:
    services:
      - {name: trivet-agent, verb: restart}

- name: Start the agent
  trivet.commerce.unit:
    name: trivet-agent.service
    state: started
    enabled: true
