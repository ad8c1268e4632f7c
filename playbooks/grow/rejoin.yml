---
# SPDX-License-Identifier: GPL-3.0-or-later
# Begins a resumed growth. A new node may have rebooted, so this waits for the services of the steps in grow_finished_steps.

- name: Wait for the new nodes to rejoin
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  vars:
    grow_roles_of_steps: {database: database, sessions: redis, search: search, queues: rabbitmq}
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Start the services that have joined, and wait for them
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ grow_role }}"
        tasks_from: start
      loop: "{{ grow_finished_steps | select('in', grow_roles_of_steps) | map('extract', grow_roles_of_steps) | list }}"
      loop_control:
        loop_var: grow_role

- name: Wait for the search replicas
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true
      when: "'search' in grow_finished_steps"

    - name: Wait until every index has its replica
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: include_new_nodes
      when: "'search' in grow_finished_steps"
