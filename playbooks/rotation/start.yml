---
# SPDX-License-Identifier: GPL-3.0-or-later
# Configures one node for the size it now has and starts its services. Run by the rotation with --limit.
# The rotation names in rotation_behind the roles whose start it does not wait for here, but in join.yml.

- name: Configure the node for its size and start its services
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    # A task that is skipped costs nearly as much as one that runs.
    rotation_has_role: "{{ lookup('trivet.commerce.contract').get(rotation_role ~ '_enabled', true) | bool }}"
  tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:
        packages: true

    # Their start takes as long as that of the others together, so it goes on beside them; the search engine's longest. Now that
    # it is down, its program can be exchanged.
    - name: Bring the search engine to the version and the configuration that are wanted
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: install_and_configure

    - name: Begin to start the search engine
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: start_async

    - name: Write the configuration of MariaDB
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: configure

    - name: Begin to start MariaDB
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: start_async

    - name: Write the configuration of everything else
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: configure
      loop: [rabbitmq, redis, php_fpm, nginx, haproxy, agent, cache, files, solr, dns, gateway, acme, metrics]
      loop_control:
        loop_var: rotation_role
      when: rotation_has_role

    - name: Start RabbitMQ without waiting
      ansible.builtin.include_role:
        name: trivet.commerce.rabbitmq
        tasks_from: start_async
      when: lookup('trivet.commerce.contract', 'rabbitmq_enabled')

    - name: Start one service after the other
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: start
      loop: [agent, haproxy, files, redis, php_fpm, nginx, cache, solr, dns, gateway, acme, metrics, rabbitmq, database, search]
      loop_control:
        loop_var: rotation_role
      when:
        - rotation_has_role
        - rotation_role not in rotation_behind | default([])

    - name: Let the node repair itself again
      ansible.builtin.include_role:
        name: trivet.commerce.agent
        tasks_from: heal
