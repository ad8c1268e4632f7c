---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start the metrics recorder and store
  trivet.commerce.unit:
    name: "{{ __metrics_units }}"
    state: started
    enabled: true
  when: metrics_enabled | bool

- name: Wait for the metrics store to respond
  trivet.commerce.command:
    argv: [trivet-agent, metrics, ready, --wait, "90"]
  changed_when: false
  when: metrics_enabled | bool and __metrics_stores
