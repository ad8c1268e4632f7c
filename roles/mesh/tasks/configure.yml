---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Encrypt traffic between nodes
  ansible.builtin.include_tasks: encrypt.yml
  when: mesh_enabled | bool

- name: Remove the mesh if disabled
  ansible.builtin.include_tasks: absent.yml
  when: not mesh_enabled | bool
