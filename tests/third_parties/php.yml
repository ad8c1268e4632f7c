---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Converge PHP alone
  hosts: trivet_nodes
  become: true
  gather_facts: false
  pre_tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:
        packages: true
  roles:
    - role: trivet.commerce.php_fpm
