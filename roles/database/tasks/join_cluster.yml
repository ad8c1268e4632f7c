---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Read the state of every member
  ansible.builtin.import_tasks: members.yml

- name: Decide how to start the cluster
  ansible.builtin.import_tasks: decide.yml

- name: Mark the start as incomplete
  ansible.builtin.import_tasks: unfinished.yml

- name: Form a new cluster on the first node
  ansible.builtin.include_tasks: bootstrap_first_member.yml
  when: __database_plan.formation == 'bootstrap'

# Also waits for a start from start_async.yml or bootstrap.yml. Only an unconfigured server that the package started is
# restarted, since it has no clients.
# systemctl returns after the state transfer, so throttling limits the donor to one transfer at a time.
- name: Start MariaDB and join the cluster
  trivet.commerce.unit:
    name: mariadb
    state: "{{ __database_state.standalone | ternary('restarted', 'started') }}"
    enabled: true
  throttle: 1
  timeout: "{{ database_start_timeout_seconds | int }}"
  when: __database_plan.formation != 'recover'

# After a power loss, Galera restores the primary component once all its members are back.
- name: Start MariaDB and wait for the other members
  trivet.commerce.unit:
    name: mariadb
    state: started
    enabled: true
    no_block: true
  when: __database_plan.formation == 'recover'

- name: Wait for MariaDB to sync with the cluster
  trivet.commerce.galera_state:
  register: __database_state
  until: __database_state.synced
  delay: 1
  retries: "{{ database_start_timeout_seconds | int }}"

- name: Complete the MariaDB start
  ansible.builtin.import_tasks: finish_start.yml
