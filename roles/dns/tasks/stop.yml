---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop the watcher, and gdnsd where the nodes serve the zone
  trivet.commerce.unit:
    name: "{{ __dns_units }}"
    state: stopped
  when: dns_enabled | bool
