---
# SPDX-License-Identifier: GPL-3.0-or-later
# Validates the variables of the grid role. Changes nothing.

- name: Validate the grid machine
  tags: grid
  hosts: trivet_grid
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:

    - name: Validate the grid variables
      ansible.builtin.include_role:
        name: trivet.commerce.grid
        tasks_from: validate
