---
# SPDX-License-Identifier: GPL-3.0-or-later
# Ends an abort: withdraws the access of the nodes that have left the inventory.

- name: Withdraw the access of the removed nodes
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Update the host names and the firewall
      ansible.builtin.include_role:
        name: trivet.commerce.base
        tasks_from: members

    - name: Update the mesh peers
      ansible.builtin.include_role:
        name: trivet.commerce.mesh
        tasks_from: configure

    - name: Update the clients that may mount the volume
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: clients

    - name: Update the MariaDB accounts for HAProxy health checks
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: accounts
