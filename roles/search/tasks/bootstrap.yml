---
# SPDX-License-Identifier: GPL-3.0-or-later
# Starts the engine of a new node early, while other roles are set up. main.yml later waits for it.
- name: Inspect the search engine
  ansible.builtin.import_tasks: look.yml

- name: Bootstrap the search engine on a new node
  ansible.builtin.include_tasks: bootstrap_new_node.yml
  when:
    - not __search_active
    - "'formed' not in __search_look.stdout_lines"
    - not ansible_check_mode
  vars:
    __search_looked: true
