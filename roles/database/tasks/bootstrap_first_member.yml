---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check that the first node is in the play
  ansible.builtin.assert:
    that: __database_first in ansible_play_hosts
    fail_msg: a new cluster must be formed on {{ __database_first }}, which is not part of this run
    quiet: true
  run_once: true

- name: Start the first member of a new cluster
  trivet.commerce.command:
    script: |
      galera_new_cluster || exit
      cat {{ __database_tables_version }} 2>/dev/null || :
  register: __database_bootstrapped
  changed_when: true
  when: inventory_hostname == __database_first

# The state transfer account must exist before any other member starts.
- name: Create the MariaDB accounts on the first member
  ansible.builtin.import_tasks: accounts.yml
  delegate_to: "{{ __database_first }}"
