---
# SPDX-License-Identifier: GPL-3.0-or-later
# Forms a new cluster early, so that state transfers run while other roles are set up. main.yml later waits for the members
# and completes the setup. It also handles every other kind of start.
- name: Read the state of MariaDB
  trivet.commerce.galera_state:
  register: __database_state

- name: Bootstrap a new cluster
  ansible.builtin.include_tasks: bootstrap_new_cluster.yml
  when:
    - not __database_state.synced
    - not ansible_check_mode
