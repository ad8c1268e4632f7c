---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the DNS settings
  ansible.builtin.import_tasks: validate.yml
  when: not (trivet_input_checked | default(false))

- name: Install the DNS publisher
  ansible.builtin.import_tasks: install.yml

- name: Configure DNS publishing
  ansible.builtin.import_tasks: configure.yml

- name: Start DNS publishing
  ansible.builtin.import_tasks: start.yml

# Leaves gdnsd alone unless this role set it up. Records at a provider are not removed.
- name: Remove disabled DNS services
  trivet.commerce.command:
    script: |
      set -e
      end() {
        test -e "$2" || return 0
        systemctl disable --quiet --now "$1"
        rm -f "/etc/trivet/pending-reload/$1" "$3" "$2"
        systemctl daemon-reload
        echo changed
      }
      end gdnsd {{ __dns_drop_in }} {{ __dns_addresses_file }}
      {{ dns_enabled | bool | ternary('exit 0', '') }}
      end trivet-dns {{ __dns_watcher_unit }} {{ __dns_settings_file }}
    drift_check: ls {{ __dns_drop_in }} {{ __dns_watcher_unit }} || true
  register: __dns_ended
  changed_when: "'changed' in __dns_ended.stdout | default('')"
  when: not __dns_serves
