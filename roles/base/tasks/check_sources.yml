---
# SPDX-License-Identifier: GPL-3.0-or-later
# Queries each new or changed source in a temporary directory. An unchanged one is not contacted, so its outage blocks no converge.
- name: Verify that the package sources are signed and have their packages
  trivet.commerce.command:
    script: "{{ lookup('ansible.builtin.template', 'check_source.sh.j2') }}"
  loop: "{{ __base_sources.sources | map(attribute='setting') | list }}"
  loop_control:
    loop_var: __base_setting
  vars:
    __base_source: "{{ __base_sources.sources | selectattr('setting', '==', __base_setting) | first }}"
  changed_when: false
  check_mode: false
