---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install and configure the search engine
  ansible.builtin.import_tasks: install_and_configure.yml

- name: Start the search engine without waiting
  ansible.builtin.import_tasks: start_async.yml
