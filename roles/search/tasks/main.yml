---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the search engine settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Inspect the search engine
  ansible.builtin.import_tasks: look.yml

- name: Install and configure the search engine unless bootstrap.yml already did
  ansible.builtin.include_tasks: install_and_configure.yml
  vars:
    __search_looked: true
  when: __search_files is not defined

- name: Start the search engine
  ansible.builtin.import_tasks: start.yml
  vars:
    __search_looked: true

- name: Configure index replication
  ansible.builtin.include_tasks: copies.yml
  when: not ansible_check_mode
