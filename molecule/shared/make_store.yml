---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Create a backup repository for the lab
  hosts: trivet_nodes
  gather_facts: false
  tasks:
    - name: Install rclone as a restic REST server
      ansible.builtin.apt:
        name: rclone
        install_recommends: false
        lock_timeout: 600
      delegate_to: localhost
      run_once: true
      vars:
        ansible_connection: local

    - name: Serve an empty directory
      ansible.builtin.shell:
        cmd: |
          set -eu
          rm -rf {{ store }}
          mkdir -p {{ store }}
          setsid rclone serve restic --addr {{ address }}:8102 {{ options }} {{ store }}/store </dev/null >{{ store }}/log 2>&1 &
          echo $! >{{ store }}/pid
      delegate_to: localhost
      run_once: true
      changed_when: true
      vars:
        ansible_connection: local
        store: "{{ lookup('ansible.builtin.env', 'TRIVET_LABS') | default('/var/lib/trivet/labs', true) }}/backups-of-{{ trivet_lab }}"
        options: "{{ '--append-only' if backup_append_only | default(false) else '' }}"
        address: "{{ trivet_address | regex_replace('[0-9]+$', '1') }}"
