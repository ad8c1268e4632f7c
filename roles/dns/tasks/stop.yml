---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop the DNS services
  trivet.commerce.unit:
    name: "{{ __dns_units }}"
    state: stopped
  when: dns_enabled | bool
