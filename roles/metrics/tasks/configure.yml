---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Configure metrics if enabled
  ansible.builtin.import_tasks: write_configuration.yml
  when: metrics_enabled | bool
