---
# SPDX-License-Identifier: GPL-3.0-or-later
# Sets up the edges, starting from plain Debian. site.yml runs it last, so an unreachable edge fails the run but delays nothing else.

- name: Converge the edges
  hosts: trivet_edge
  become: true
  gather_facts: false
  pre_tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true
      tags: edge
  tasks:
    - name: Converge the edge proxy and cache
      ansible.builtin.import_role:
        name: trivet.commerce.edge
      tags: edge
