---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the mesh settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install the mesh
  ansible.builtin.import_tasks: install.yml

- name: Configure the mesh
  ansible.builtin.import_tasks: configure.yml
