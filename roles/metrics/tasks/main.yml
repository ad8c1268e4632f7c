---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the settings of metrics
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install the store of metrics
  ansible.builtin.import_tasks: install.yml

- name: Configure metrics
  ansible.builtin.import_tasks: configure.yml

- name: Start metrics
  ansible.builtin.import_tasks: start.yml

- name: Stop metrics that the environment has no more
  ansible.builtin.import_tasks: absent.yml
