---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the DNS settings
  ansible.builtin.assert:
    that: __dns_complaints == []
    fail_msg: "invalid settings for dns_enabled: {{ __dns_complaints | join('; ') }}. Then run trivet converge again"
    quiet: true
  when: dns_enabled | bool
