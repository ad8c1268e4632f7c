---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install Solr if enabled
  ansible.builtin.include_tasks: install_server.yml
  when: solr_enabled | bool
