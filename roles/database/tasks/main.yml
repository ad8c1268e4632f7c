---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the MariaDB settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install and configure MariaDB unless bootstrap.yml already did
  ansible.builtin.include_tasks: install_and_configure.yml
  when: __database_files is not defined

- name: Start MariaDB
  ansible.builtin.import_tasks: start.yml

- name: Update the MariaDB accounts
  ansible.builtin.import_tasks: accounts.yml
