---
# SPDX-License-Identifier: GPL-3.0-or-later
# Tells the rest of the environment who belongs to it: names, firewall, who may mount the volume, and who may log in to the
# database. Nothing else is touched. Run by `trivet web scale-out` before a node is configured, by `trivet web scale-in` after one has gone.

- name: Let web nodes in, or forget them
  hosts: trivet_nodes:trivet_web:!trivet_web_joining:!trivet_web_leaving
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:

    - name: Write names and firewall
      ansible.builtin.include_role:
        name: trivet.commerce.base
        tasks_from: members

    - name: Tell the mesh who belongs to it
      ansible.builtin.include_role:
        name: trivet.commerce.mesh
        tasks_from: configure

- name: Let web nodes use the shared files and the database, or forget them
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Say who may mount the volume
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: clients

    - name: Have room for the connections of the web nodes
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: configure

    - name: Let the checks of their proxies log in
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: accounts
