---
# SPDX-License-Identifier: GPL-3.0-or-later
# A restored database contains the accounts of the machines that were backed up. `trivet restore` runs this to correct them.

- name: Update the database accounts for this environment
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:

    - name: Update the MariaDB accounts
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: accounts
