---
# SPDX-License-Identifier: GPL-3.0-or-later
# Validates the variables of the edge role. Changes nothing.

- name: Validate the edges
  tags: edge
  hosts: trivet_edge
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Validate the edge variables
      ansible.builtin.include_role:
        name: trivet.commerce.edge
        tasks_from: validate
