---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the gateway settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install keepalived
  ansible.builtin.import_tasks: install.yml

- name: Configure the gateway addresses
  ansible.builtin.import_tasks: configure.yml

- name: Start keepalived
  ansible.builtin.import_tasks: start.yml
