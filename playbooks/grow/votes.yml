---
# SPDX-License-Identifier: GPL-3.0-or-later
# Gives every database member one vote. The first node must stop forming a cluster of its own before that.

- name: Give the new database members their votes
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Configure MariaDB as one of three members
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: configure

    - name: Distribute the votes
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: give_votes
