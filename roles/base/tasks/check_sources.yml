---
# SPDX-License-Identifier: GPL-3.0-or-later
# Queries each new or changed source in a temporary directory. An unchanged one is not contacted, so its outage blocks no converge.
- name: Verify that the package sources are signed and have their packages
  trivet.commerce.command:
    script: "{{ lookup('ansible.builtin.template', 'check_source.sh.j2') }}"
  loop: "{{ __base_sources.sources }}"
  loop_control:
    loop_var: __base_source
    label: "{{ __base_source.setting }}"
  changed_when: false
  check_mode: false
