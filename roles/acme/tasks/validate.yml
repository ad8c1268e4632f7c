---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the ACME settings
  ansible.builtin.assert:
    that: __acme_complaints == []
    fail_msg: "invalid settings for {{ __acme_switch }}: {{ __acme_complaints | join('; ') }}"
    quiet: true
  when: acme_enabled | bool
