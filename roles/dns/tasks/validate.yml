---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the settings of the names
  ansible.builtin.assert:
    that: __dns_complaints == []
    fail_msg: "With dns_enabled: {{ __dns_complaints | join('; ') }}. Then run trivet converge again"
    quiet: true
  when: dns_enabled | bool
