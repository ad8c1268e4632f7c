---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Configure certificate renewal if enabled
  ansible.builtin.import_tasks: write_configuration.yml
  when: acme_enabled | bool
