---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install Solr where the environment has it
  ansible.builtin.include_tasks: install_server.yml
  when: solr_enabled | bool
