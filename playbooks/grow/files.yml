---
# SPDX-License-Identifier: GPL-3.0-or-later
# Turns the volume of one brick into one of three replicas. The caller waits for them to heal.

- name: Start GlusterFS on the new nodes
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Check the brick's location and write the configuration
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: "{{ grow_tasks }}"
      loop: [place, write]
      loop_control:
        loop_var: grow_tasks

    - name: Start glusterd
      trivet.commerce.unit:
        name: glusterd.service
        state: started

- name: Add the bricks
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Add the new nodes' bricks to the volume
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: add_bricks
