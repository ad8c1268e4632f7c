---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the page cache settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install the page cache
  ansible.builtin.import_tasks: install.yml

- name: Configure the page cache
  ansible.builtin.import_tasks: configure.yml

- name: Start the page cache
  ansible.builtin.import_tasks: start.yml
