---
# SPDX-License-Identifier: GPL-3.0-or-later
# Sets up a new machine to replace a node that its peers still list. The rollout runs this with --limit. The machine is drained
# before any service listens, copies its data from the other nodes, and must pass the usual readiness check.

- name: Set up the replacement machine
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
  roles:
    - role: trivet.commerce.base
    - role: trivet.commerce.mesh
    - role: trivet.commerce.agent
  tasks:
    - name: Drain the node until it passes the readiness check
      trivet.commerce.command:
        argv: [trivet-agent, drain, all, --owner, "{{ rotation_owner | default('ansible') }}", --expires, "3600"]
      changed_when: true

    - name: Take over the old machine's GlusterFS peer identity
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: take_over

    # The php_fpm role activates the environment's release, and needs nginx to validate its configuration.
    - name: Install nginx
      ansible.builtin.include_role:
        name: trivet.commerce.nginx
        tasks_from: install

    - name: Set up each service in order
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
      loop: [files, database, redis, search, rabbitmq, php_fpm, nginx, cache, haproxy, solr, dns, gateway, acme, backup, metrics]
      loop_control:
        loop_var: rotation_role
      when: rotation_role != 'gateway' or lookup('trivet.commerce.contract', 'trivet_gateway_mode') == 'arp'

    - name: Set up the application
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
      when: trivet_application.role is defined

    - name: Start the healer
      ansible.builtin.include_role:
        name: trivet.commerce.agent
        tasks_from: heal

    - name: Remove the old machine from the other Sentinels
      ansible.builtin.include_role:
        name: trivet.commerce.redis
        tasks_from: forget

    - name: Copy the shared files to the new brick
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: fill
