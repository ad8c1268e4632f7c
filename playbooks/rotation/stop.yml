---
# SPDX-License-Identifier: GPL-3.0-or-later
# Stops the services of one drained node. Run by the rotation with --limit.
# The units whose configuration follows from the node's size are also disabled: after the boot the rotation configures
# them for what the node then has, and starts them only once.

- name: Stop the services of the node
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    # A task that is skipped costs nearly as much as one that runs.
    rotation_has_role: "{{ lookup('trivet.commerce.contract').get(rotation_role ~ '_enabled', true) | bool }}"
    # The rotation names itself, so that what it disables is known as its own.
    database_disable_owner: "{{ rotation_owner | default('ansible') }}"
    search_disable_owner: "{{ rotation_owner | default('ansible') }}"
  tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:
        packages: true

    - name: Check that the next start can have the search engine that is wanted
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: package_there

    # Redis refuses when one of its primaries came back to the node: then nothing else was stopped yet. nginx and PHP-FPM end
    # their last health check, which asks the other services, also those of this node.
    - name: Stop what must be down before the rest
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: stop
      loop: [redis, nginx, php_fpm]
      loop_control:
        loop_var: rotation_role

    # On a drained node HAProxy has nothing but connections that end with their next response, whose requests go to other nodes.
    # systemd itself has keepalived down before HAProxy.
    - name: Begin to stop the rest, which takes its time beside each other
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: stop_async
      loop: [gateway, haproxy, search, database, rabbitmq]
      loop_control:
        loop_var: rotation_role
      when: rotation_has_role

    - name: Keep what is configured by the size of the node from starting with the machine
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: disable
      loop: [database, search]
      loop_control:
        loop_var: rotation_role

    - name: Wait until every service is down, the volume's last
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: stop
      loop: [gateway, haproxy, dns, cache, solr, acme, metrics, rabbitmq, database, search, files]
      loop_control:
        loop_var: rotation_role
      when: rotation_has_role
