---
# SPDX-License-Identifier: GPL-3.0-or-later
# An edge, from bare Debian. Run by site.yml after all else: one that is away fails the run, and holds nothing up.

- name: Bring every edge to what the inventory says
  hosts: trivet_edge
  become: true
  gather_facts: false
  pre_tasks:
    - name: Look at what the edge has
      trivet.commerce.node_facts:
        packages: true
      tags: edge
  tasks:
    - name: Bring proxy and cache to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.edge
      tags: edge
