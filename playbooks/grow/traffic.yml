---
# SPDX-License-Identifier: GPL-3.0-or-later
# Sends requests to the new nodes. Only then may Sentinel promote one of their replicas.

- name: Add the new nodes to the first node's HAProxy
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Update HAProxy
      ansible.builtin.include_role:
        name: trivet.commerce.haproxy

- name: Allow Redis failovers
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Apply the Sentinel quorum and the replicas' priorities
      ansible.builtin.include_role:
        name: trivet.commerce.redis
        tasks_from: configure
