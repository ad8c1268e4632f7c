---
# SPDX-License-Identifier: GPL-3.0-or-later
# Attaches Redis replicas that Sentinel cannot promote, because the first node's HAProxy does not know them yet.

- name: Attach the Redis replicas
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Set up Redis without promotion
      ansible.builtin.include_role:
        name: trivet.commerce.redis
        tasks_from: without_promotion
