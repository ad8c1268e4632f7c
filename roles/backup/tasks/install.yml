---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the backup packages
  ansible.builtin.apt:
    name: "{{ backup_packages }}"
    install_recommends: false
    lock_timeout: 120
  when:
    - backup_enabled | bool
    - backup_packages is not subset(ansible_facts['packages'] | default({}) | list)
