---
# SPDX-License-Identifier: GPL-3.0-or-later
# Installs search_version if the engine is stopped, as on a new node or during a rollout.
- name: Inspect the search engine
  ansible.builtin.include_tasks: look.yml
  when: not (__search_looked | default(false))

- name: Install the search engine
  ansible.builtin.import_tasks: install.yml
  vars:
    __search_looked: true

- name: Configure the search engine
  ansible.builtin.import_tasks: configure.yml
  vars:
    __search_looked: true
