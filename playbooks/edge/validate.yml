---
# SPDX-License-Identifier: GPL-3.0-or-later
# The input of the role of the edges. Changes nothing.

- name: Check every edge
  tags: edge
  hosts: trivet_edge
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check the input of its role
      ansible.builtin.include_role:
        name: trivet.commerce.edge
        tasks_from: validate
