---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop the metrics recorder and store
  trivet.commerce.unit:
    name: "{{ __metrics_units }}"
    state: stopped
  when: metrics_enabled | bool
