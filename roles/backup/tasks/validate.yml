---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the backup settings
  ansible.builtin.assert:
    that:
      - backup_repository != '' or __backup_machine != ''
      - __backup_machine == '' or __backup_machine not in groups['trivet_nodes']
      - backup_hours | float > 0
      - backup_proof_hours | float > 0
      - backup_point_in_time_days | float > 0
      - backup_database_mib | int >= 0
      - trivet_secrets.backup_password | default('') | length >= 16
    fail_msg: >-
      backups need a destination outside the environment's nodes: set backup_repository, or add a machine to the group trivet_backup;
      backup_hours, backup_proof_hours and backup_point_in_time_days must be greater than 0, backup_database_mib must not be negative,
      and trivet_secrets.backup_password must have at least 16 characters
    quiet: true
  when: backup_enabled | bool
