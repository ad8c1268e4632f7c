---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Set up the backup machine
  ansible.builtin.include_tasks: store.yml
  when:
    - backup_enabled | bool
    - __backup_own_machine
    - not ansible_check_mode

- name: Configure backups if enabled
  ansible.builtin.import_tasks: write_configuration.yml
  when: backup_enabled | bool
