---
# SPDX-License-Identifier: GPL-3.0-or-later
# Without the recorder, nothing would truncate MariaDB's slow log.
- name: Stop the recorder, the store and the slow log
  trivet.commerce.command:
    script: |
      set -e
      test -e /etc/systemd/system/trivet-metrics.service || exit 0
      if systemctl is-active --quiet mariadb; then
        mariadb --socket {{ __metrics_contract.database_socket }} --execute 'SET GLOBAL slow_query_log = OFF'
      fi
      systemctl disable --quiet --now {{ __metrics_units | join(' ') }}
      rm -rf /etc/systemd/system/trivet-metrics.service /etc/systemd/system/trivet-metrics-store.service \
        {{ __metrics_contract.metrics_settings_file }} {{ __metrics_contract.metrics_slow_log }} {{ __metrics_contract.metrics_socket | dirname }}
      systemctl daemon-reload
      echo changed
    drift_check: test ! -e /etc/systemd/system/trivet-metrics.service
  register: __metrics_stopped
  changed_when: "'changed' in __metrics_stopped.stdout"
  when: not metrics_enabled | bool
