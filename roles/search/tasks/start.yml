---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Inspect the search engine
  ansible.builtin.include_tasks: look.yml
  when: not (__search_looked | default(false))

- name: Join this node to the search cluster
  ansible.builtin.include_tasks: join_cluster.yml
  when:
    - not __search_settled
    - not ansible_check_mode
