---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Configure the page cache if enabled
  ansible.builtin.import_tasks: write_configuration.yml
  when: cache_enabled | bool
