---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the mesh packages
  ansible.builtin.apt:
    name: "{{ mesh_packages }}"
    install_recommends: false
    lock_timeout: 120
  when:
    - mesh_enabled | bool
    - mesh_packages is not subset(ansible_facts['packages'] | default({}) | list)
