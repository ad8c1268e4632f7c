---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Verify that the watch for a lost member is running
  trivet.commerce.command:
    script: |
      systemctl is-active --quiet {{ __database_weights_unit }} && exit
      echo "the watch has ended: see journalctl -u {{ __database_weights_unit }}" >&2
      exit 1
  changed_when: false

# Galera refuses a new weight while the membership or another weight is changing.
- name: Set the Galera weight of {{ __database_vote[0] }}
  trivet.commerce.command:
    script: |
      set -e
      rm -f {{ __database_without_vote }}
      sync {{ __database_folder }}
      {{ lookup('trivet.commerce.contract', 'agent_program') }} database set-weight {{ __database_vote[1] }}
  delegate_to: "{{ __database_vote[0] }}"
  register: __database_weighed
  changed_when: true
  until: __database_weighed.rc == 0
  retries: 5
  delay: 2
