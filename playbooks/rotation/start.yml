---
# SPDX-License-Identifier: GPL-3.0-or-later
# Configures one node for its current size and starts its services. The rollout runs this with --limit.
# rotation_behind lists the roles that join.yml waits for instead.

- name: Configure the node for its size and start its services
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    # A skipped task takes almost as long as one that runs, so skip disabled roles as a whole.
    rotation_has_role: "{{ lookup('trivet.commerce.contract').get(rotation_role ~ '_enabled', true) | bool }}"
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    # The search engine and MariaDB take as long to start as all other services together, so they start in the background, slowest
    # first. The engine's package can be replaced now that it is stopped.
    - name: Install and configure the search engine
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: install_and_configure

    - name: Start the search engine without waiting
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: start_async

    - name: Configure MariaDB
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: configure

    - name: Start MariaDB without waiting
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: start_async

    - name: Configure the other services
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

    - name: Start each service in order
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: start
      loop: [agent, haproxy, files, redis, php_fpm, nginx, cache, solr, dns, gateway, acme, metrics, rabbitmq, database, search]
      loop_control:
        loop_var: rotation_role
      when:
        - rotation_has_role
        - rotation_role not in rotation_behind | default([])

    - name: Start the healer
      ansible.builtin.include_role:
        name: trivet.commerce.agent
        tasks_from: heal
