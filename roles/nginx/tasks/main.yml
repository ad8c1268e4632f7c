---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the nginx settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install nginx
  ansible.builtin.import_tasks: install.yml

- name: Configure nginx
  ansible.builtin.import_tasks: configure.yml

- name: Start nginx
  ansible.builtin.import_tasks: start.yml
