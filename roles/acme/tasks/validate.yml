---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the settings of ACME
  ansible.builtin.assert:
    that: __acme_complaints == []
    fail_msg: "With {{ __acme_switch }}: {{ __acme_complaints | join('; ') }}"
    quiet: true
  when: acme_enabled | bool
