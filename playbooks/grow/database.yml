---
# SPDX-License-Identifier: GPL-3.0-or-later
# Copies the database to the new nodes. Without votes, their loss costs no quorum, and they never have one of their own.

- name: Join the database without votes
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Configure MariaDB to join without a vote
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: without_vote

    - name: Set up MariaDB
      ansible.builtin.include_role:
        name: trivet.commerce.database
