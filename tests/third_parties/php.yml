---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Converge only PHP
  hosts: trivet_nodes
  become: true
  gather_facts: false
  pre_tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true
  roles:
    - role: trivet.commerce.php_fpm
