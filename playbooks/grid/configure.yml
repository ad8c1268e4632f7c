---
# SPDX-License-Identifier: GPL-3.0-or-later
# Sets up the grid machine, starting from plain Debian. site.yml runs it after the nodes, which must accept its SSH key.

- name: Converge the grid machine
  tags: grid
  hosts: trivet_grid
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  pre_tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true
  tasks:
    - name: Converge the Git, build and deploy services
      ansible.builtin.import_role:
        name: trivet.commerce.grid
