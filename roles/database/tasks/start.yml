---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Read the state of MariaDB
  trivet.commerce.galera_state:
  register: __database_state

# After an asynchronous or interrupted start, a member may be synced without finish_start.yml having run.
- name: Check for an incomplete MariaDB start
  trivet.commerce.command:
    script: |
      test ! -e {{ __database_unfinished }} && test ! -e {{ __database_disabled_mark }} &&
      systemctl is-enabled --quiet mariadb 2>/dev/null || echo unfinished
  register: __database_look
  changed_when: false
  check_mode: false

- name: Complete the start of a member that is already synced
  ansible.builtin.include_tasks: finish_start.yml
  when:
    - __database_state.synced
    - __database_look.stdout == 'unfinished'
    - not ansible_check_mode

- name: Join this node to the cluster
  ansible.builtin.include_tasks: join_cluster.yml
  when:
    - not __database_state.synced
    - not ansible_check_mode
