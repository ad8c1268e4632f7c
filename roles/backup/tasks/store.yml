---
# SPDX-License-Identifier: GPL-3.0-or-later
# Creates a chrooted, SFTP-only account for the environment on the machine in the trivet_backup group.
- name: Create an SSH key on each node and read the public key
  trivet.commerce.command:
    script: |
      set -eu
      install -d -m 0700 {{ __backup_folder }}
      test -f {{ __backup_key }} || {
        ssh-keygen -q -t ed25519 -N '' -C 'trivet backup {{ item }}' -f {{ __backup_key }}
        echo made >&2
      }
      cat {{ __backup_key }}.pub
  delegate_to: "{{ item }}"
  loop: "{{ groups['trivet_nodes'] }}"
  register: __backup_public
  changed_when: "'made' in __backup_public.stderr"
  run_once: true

- name: Write the backup account and its SSH access
  trivet.commerce.files:
    directories:
      - {path: /etc/sysusers.d}
      - {path: "{{ __backup_settings }}"}
      - {path: "{{ __backup_settings }}/backup-keys"}
      - {path: "{{ __backup_root }}"}
      - {path: "{{ __backup_root }}/{{ __backup_account }}"}
    files:
      - {src: sysusers.conf.j2, dest: "/etc/sysusers.d/trivet-{{ __backup_account }}.conf"}
      - {src: sshd.conf.j2, dest: "/etc/ssh/sshd_config.d/trivet-{{ __backup_account }}.conf", validate: sshd -t -f %s}
      - {src: keys.j2, dest: "{{ __backup_account_keys }}"}
    pending:
      - {path: ^/etc/sysusers.d/, reload: systemd-sysusers}
      - {path: ^/etc/ssh/, reload: ssh}
  delegate_to: "{{ __backup_machine }}"
  run_once: true

- name: Apply pending changes on the backup machine
  trivet.commerce.reload:
    services:
      - {name: systemd-sysusers, script: "systemd-sysusers /etc/sysusers.d/trivet-{{ __backup_account }}.conf"}
      - {name: ssh, script: systemctl reload ssh.service}
  delegate_to: "{{ __backup_machine }}"
  run_once: true

- name: Create the repository directory
  trivet.commerce.files:
    directories:
      - path: "{{ __backup_root }}/{{ __backup_account }}/store"
        owner: "{{ __backup_account }}"
        group: "{{ __backup_account }}"
        mode: "0700"
  delegate_to: "{{ __backup_machine }}"
  run_once: true
