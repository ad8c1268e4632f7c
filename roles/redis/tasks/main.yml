---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the Redis settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install Redis
  ansible.builtin.import_tasks: install.yml

- name: Configure Redis
  ansible.builtin.import_tasks: configure.yml

- name: Start Redis
  ansible.builtin.import_tasks: start.yml
