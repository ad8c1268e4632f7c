---
# SPDX-License-Identifier: GPL-3.0-or-later
# Sets a new machine up in the place of one that its peers still know. Run by the rotation with --limit. It is drained before
# anything of it listens, gets its copies from the other nodes, and is judged by the rotation's gate like any other.

- name: Set the new machine up
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:
  roles:
    - role: trivet.commerce.base
    - role: trivet.commerce.mesh
    - role: trivet.commerce.agent
  tasks:
    - name: Keep customers away until the gate has been passed
      trivet.commerce.command:
        argv: [trivet-agent, drain, all, --owner, "{{ rotation_owner | default('ansible') }}", --expires, "3600"]
      changed_when: true

    - name: Have the place of the old machine among the peers of GlusterFS
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: take_over

    # The role php_fpm activates the environment's release, whose configuration nginx must check.
    - name: Install nginx
      ansible.builtin.include_role:
        name: trivet.commerce.nginx
        tasks_from: install

    - name: Set one service after the other up
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
      loop: [files, database, redis, search, rabbitmq, php_fpm, nginx, cache, haproxy, solr, dns, gateway, acme, backup, metrics]
      loop_control:
        loop_var: rotation_role
      when: rotation_role != 'gateway' or lookup('trivet.commerce.contract', 'trivet_gateway_mode') == 'arp'

    - name: Set the application up
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
      when: trivet_application.role is defined

    - name: Let the node repair itself once the change is over
      ansible.builtin.include_role:
        name: trivet.commerce.agent
        tasks_from: heal

    - name: Have the other Sentinels forget the old machine
      ansible.builtin.include_role:
        name: trivet.commerce.redis
        tasks_from: forget

    - name: Fill the brick of the new machine
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: fill
