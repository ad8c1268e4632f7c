---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the gdnsd configuration and zone
  trivet.commerce.files:
    directories:
      - {path: "{{ __dns_zones | dirname }}"}
      - {path: "{{ __dns_zones }}"}
      - {path: "{{ __dns_drop_in | dirname }}"}
      - {path: "{{ __dns_addresses_file | dirname }}"}
    files: >-
      {{ __dns_run_files | map('community.general.dict_kv', 'dest') | map('combine', {'src': 'addresses.j2', 'force': false}) | list
         + __dns_server_files }}
    pending:
      - {reload: gdnsd-unit, path: ^/etc/systemd/}
      - {reload: gdnsd, path: ^/etc/gdnsd/}

# The configuration file contains the zone name, so a reload of gdnsd is already pending.
- name: Remove the zone file of a previous dns_zone
  trivet.commerce.command:
    script: |
      set -e
      for file in {{ __dns_zones }}/*; do
        if [ "$file" != {{ __dns_zones }}/{{ __dns_zone }} ] && grep -qs '^; Written by Trivet' "$file"; then
          rm "$file"
          echo changed
        fi
      done
    drift_check: ls {{ __dns_zones }}
  register: __dns_removed
  changed_when: "'changed' in __dns_removed.stdout | default('')"

- name: Apply pending changes to gdnsd
  trivet.commerce.reload:
    services:
      - {name: gdnsd-unit, script: systemctl daemon-reload}
      - {name: gdnsd}
