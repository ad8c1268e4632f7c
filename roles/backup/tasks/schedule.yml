---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start the backup timers
  trivet.commerce.unit:
    name: [trivet-backup.timer, trivet-binlog.timer]
    state: started
    enabled: true
  when: backup_enabled | bool

# Existing backups stay in the repository.
- name: Remove the backup timers if backups are disabled
  trivet.commerce.command:
    script: |
      test -e /etc/systemd/system/trivet-backup.timer || exit 0
      systemctl disable --quiet --now trivet-backup.timer trivet-binlog.timer
      systemctl stop trivet-backup.service trivet-binlog.service
      systemctl reset-failed trivet-backup.service trivet-binlog.service 2>/dev/null || true
      rm /etc/systemd/system/trivet-backup.* /etc/systemd/system/trivet-binlog.* {{ __backup_contract.backup_settings_file }}
      systemctl daemon-reload
      echo ended
    drift_check: test ! -e /etc/systemd/system/trivet-backup.timer
  register: __backup_ended
  changed_when: "'ended' in __backup_ended.stdout"
  when: not backup_enabled | bool
