---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the agent settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install the agent's dependencies
  ansible.builtin.import_tasks: install.yml

- name: Configure the agent
  ansible.builtin.import_tasks: configure.yml

- name: Start the agent
  ansible.builtin.import_tasks: start.yml
