---
# SPDX-License-Identifier: GPL-3.0-or-later
# The input of the grid machine's role. Changes nothing.

- name: Check the grid machine
  tags: grid
  hosts: trivet_grid
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Look at what the machine has
      trivet.commerce.node_facts:

    - name: Check the input of its role
      ansible.builtin.include_role:
        name: trivet.commerce.grid
        tasks_from: validate
