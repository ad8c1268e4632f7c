---
# SPDX-License-Identifier: GPL-3.0-or-later
__backup_contract: "{{ lookup('trivet.commerce.contract') }}"
__backup_settings: /etc/trivet
__backup_folder: "{{ __backup_settings }}/backup"
__backup_key: "{{ __backup_folder }}/id_ed25519"
__backup_known_hosts: "{{ __backup_folder }}/known_hosts"

# The backup machine has one account per environment, so environments cannot read each other's backups.
__backup_machine: "{{ groups['trivet_backup'] | default([]) | first | default('') }}"
__backup_root: /srv/trivet-backup
__backup_account: "{{ ('backup-' ~ trivet_environment | lower | regex_replace('[^a-z0-9-]', '-'))[:31] }}"
__backup_account_keys: "{{ __backup_settings }}/backup-keys/{{ __backup_account }}"
__backup_own_machine: "{{ backup_repository == '' and __backup_machine != '' }}"
__backup_address: "{{ hostvars[__backup_machine].trivet_address if __backup_own_machine else '' }}"

__backup_file:
  environment: "{{ trivet_environment }}"
  repository: "{{ 'sftp:' ~ __backup_account ~ '@' ~ __backup_address ~ ':/store' if __backup_own_machine else backup_repository }}"
  password: "{{ trivet_secrets.backup_password }}"
  variables: "{{ backup_variables }}"
  options: "{{ __backup_ssh_options if __backup_own_machine else backup_options }}"
  hours: "{{ backup_hours | float }}"
  database_mib: "{{ backup_database_mib | int }}"
  excluded: "{{ backup_excluded + ['**/var/locks'] }}"
  append_only: "{{ backup_append_only | bool }}"
  point_in_time_days: "{{ backup_point_in_time_days | float }}"
  proof_hours: "{{ backup_proof_hours | float }}"

# restic can select an SSH key only through the full command.
__backup_ssh_options:
  - >-
    sftp.command=ssh -i {{ __backup_key }} -o UserKnownHostsFile={{ __backup_known_hosts }} -o StrictHostKeyChecking=yes
    -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10 -p {{ hostvars[__backup_machine].ansible_port | default(22) }}
    {{ __backup_account }}@{{ __backup_address }} -s sftp

__backup_inventory: "{{ __backup_contract.files_mount }}/.trivet/inventory"
# Sorted so that parent directories come first.
__backup_inventory_folders: >-
  {{ ([__backup_contract.files_mount ~ '/.trivet', __backup_inventory, __backup_inventory ~ '/group_vars', __backup_inventory ~ '/host_vars']
      + (query('trivet.commerce.inventory_files', __backup_inventory) | map(attribute='dest') | map('dirname') | list))
     | unique | sort | map('community.general.dict_kv', 'path') | map('combine', {'mode': '0700'}) | list }}
