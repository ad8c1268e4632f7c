---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the edge settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install the edge
  ansible.builtin.import_tasks: install.yml

- name: Configure the edge
  ansible.builtin.import_tasks: configure.yml

- name: Start the edge
  ansible.builtin.import_tasks: start.yml
