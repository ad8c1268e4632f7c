---
# SPDX-License-Identifier: GPL-3.0-or-later
# Call this after all services are configured, because the healer starts any service that is stopped.
- name: Apply pending changes to the healer
  trivet.commerce.reload:
    services:
      - {name: trivet-heal, verb: restart}
  when: __agent_heals

- name: Start or stop the healer
  trivet.commerce.unit:
    name: trivet-heal.service
    state: "{{ 'started' if __agent_heals else 'stopped' }}"
    enabled: "{{ __agent_heals }}"
