---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Configure Solr if enabled
  ansible.builtin.import_tasks: write_configuration.yml
  when: solr_enabled | bool
