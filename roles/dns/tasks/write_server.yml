---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the configuration and the zone of gdnsd
  trivet.commerce.files:
    directories:
      - {path: "{{ __dns_zones | dirname }}"}
      - {path: "{{ __dns_zones }}"}
      - {path: "{{ __dns_drop_in | dirname }}"}
      - {path: "{{ __dns_addresses_file | dirname }}"}
    files:
      - {src: config.j2, dest: /etc/gdnsd/config, validate: "{{ __dns_check }} config"}
      - {src: zone.j2, dest: "{{ __dns_zones }}/{{ __dns_zone }}", validate: "{{ __dns_check }} zones/{{ __dns_zone }}"}
      - {src: addresses.j2, dest: "{{ __dns_all_addresses }}"}
      - {src: addresses.j2, dest: "{{ __dns_addresses_file }}", force: false}
      - {src: gdnsd.conf.j2, dest: "{{ __dns_drop_in }}"}
      - {src: dns-challenge.sh.j2, dest: "{{ lookup('trivet.commerce.contract', 'dns_challenge_program') }}", mode: "0755"}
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
