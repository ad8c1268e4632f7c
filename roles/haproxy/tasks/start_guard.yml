---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Apply pending changes to the guard
  trivet.commerce.reload:
    services:
      - name: trivet-guard
        verb: restart
        files: "{{ query('trivet.commerce.contract', 'agent_archive', 'node_file', 'heal_file') }}"

- name: Start the guard
  trivet.commerce.unit:
    name: trivet-guard.service
    state: started
    enabled: true
