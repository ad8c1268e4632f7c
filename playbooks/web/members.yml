---
# SPDX-License-Identifier: GPL-3.0-or-later
# Updates only what depends on the list of web nodes: host names, firewall, volume clients and database accounts.
# `trivet web scale-out` runs this before it configures a node, and `trivet web scale-in` after it removes one.

- name: Update network access for the web nodes
  hosts: trivet_nodes:trivet_web:!trivet_web_joining:!trivet_web_leaving
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:

    - name: Update the host names and the firewall
      ansible.builtin.include_role:
        name: trivet.commerce.base
        tasks_from: members

    - name: Update the mesh peers
      ansible.builtin.include_role:
        name: trivet.commerce.mesh
        tasks_from: configure

- name: Update shared files and database access for the web nodes
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Update the clients that may mount the volume
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: clients

    - name: Update the MariaDB connection limit
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: configure

    - name: Record the number of web nodes, from which the agent computes that limit after a resize
      ansible.builtin.include_role:
        name: trivet.commerce.agent
        tasks_from: sizing

    - name: Update the MariaDB accounts for HAProxy health checks
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: accounts
