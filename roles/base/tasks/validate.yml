---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Inspect the node
  ansible.builtin.include_tasks: look.yml

- name: Check the inventory and the node
  ansible.builtin.assert:
    quiet: true
    that: __base_problems | length == 0
    fail_msg: "{{ inventory_hostname }}: {{ __base_problems | join('; ') }}"

- name: Check the package sources
  ansible.builtin.include_tasks: check_sources.yml
  when: __base_has_sources or hostvars[inventory_hostname].database_series is defined
