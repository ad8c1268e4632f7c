---
# SPDX-License-Identifier: GPL-3.0-or-later
# The machine that takes pushes, from bare Debian. Run by site.yml after the nodes, which have to take its key.

- name: Bring the grid machine to what the inventory says
  tags: grid
  hosts: trivet_grid
  become: true
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Look at what the machine has
      trivet.commerce.node_facts:
        packages: true
  tasks:
    - name: Bring Git, builds and deploys to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.grid
