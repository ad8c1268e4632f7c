---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the configuration and the zone of gdnsd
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

# The configuration names the zone, so gdnsd is marked for a reload by now.
- name: Remove the zone of a former dns_zone
  trivet.commerce.command:
    script: |
      set -e
      for file in {{ __dns_zones }}/*; do
        if [ "$file" != {{ __dns_zones }}/{{ __dns_zone }} ] && grep -qs '^; Written by Trivet' "$file"; then
          rm "$file"
          echo changed
        fi
      done
  register: __dns_removed
  changed_when: "'changed' in __dns_removed.stdout | default('')"

- name: Have gdnsd take the changes that wait, without losing a query
  trivet.commerce.reload:
    services:
      - {name: gdnsd-unit, script: systemctl daemon-reload}
      - {name: gdnsd}
