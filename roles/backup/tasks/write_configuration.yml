---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Read the backup machine's host key
  trivet.commerce.command:
    argv: [cat, /etc/ssh/ssh_host_ed25519_key.pub]
  # Ansible needs a host here even if the task is skipped.
  delegate_to: "{{ __backup_machine or inventory_hostname }}"
  register: __backup_host_key
  changed_when: false
  check_mode: false
  run_once: true
  when: __backup_own_machine

- name: Write the backup settings and units
  trivet.commerce.files:
    directories:
      - {path: "{{ __backup_folder }}", mode: "0700"}
      # The mysql user must traverse it to reach a database restored from a backup.
      - {path: "{{ __backup_contract.backup_directory }}", mode: "0711"}
    files:
      - content: "{{ __backup_file | to_nice_json(sort_keys=true) }}\n"
        dest: "{{ __backup_contract.backup_settings_file }}"
        mode: "0600"
      - content: "{{ __backup_address ~ ' ' ~ (__backup_host_key.stdout.split()[:2] | join(' ')) if __backup_own_machine else '' }}\n"
        dest: "{{ __backup_known_hosts }}"
        mode: "0600"
      - {src: backup.service.j2, dest: /etc/systemd/system/trivet-backup.service}
      - {src: backup.timer.j2, dest: /etc/systemd/system/trivet-backup.timer}
      - {src: binlog.service.j2, dest: /etc/systemd/system/trivet-binlog.service}
      - {src: binlog.timer.j2, dest: /etc/systemd/system/trivet-binlog.timer}
  no_log: true

- name: Initialize the repository
  trivet.commerce.command:
    argv: [trivet-agent, backup, store]
  register: __backup_store
  changed_when: __backup_store is succeeded and (__backup_store.stdout | from_json).made
  run_once: true
  when: not ansible_check_mode

# Stored on the shared volume so that backups include it. The vault stays encrypted.
- name: Copy the inventory to the shared volume
  trivet.commerce.files:
    directories: "{{ __backup_inventory_folders }}"
    files: "{{ query('trivet.commerce.inventory_files', __backup_inventory) }}"
  run_once: true
  no_log: true
