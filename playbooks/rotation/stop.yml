---
# SPDX-License-Identifier: GPL-3.0-or-later
# Stops the services of one drained node. The rollout runs this with --limit.
# Units whose configuration depends on the node's size are also disabled. After the reboot, the rollout reconfigures them
# first, so they start only once.

- name: Stop the node's services
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    # A skipped task takes almost as long as one that runs, so skip disabled roles as a whole.
    rotation_has_role: "{{ lookup('trivet.commerce.contract').get(rotation_role ~ '_enabled', true) | bool }}"
    # Record the rollout as the owner of the units that it disables.
    database_disable_owner: "{{ rotation_owner | default('ansible') }}"
    search_disable_owner: "{{ rotation_owner | default('ansible') }}"
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Check that the search engine package is available for the next start
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: package_there

    # Redis goes first: it fails if a primary has moved back to this node, and nothing else should be stopped by then. nginx and
    # PHP-FPM must finish their last health check, which queries the other services, including the local ones.
    - name: Stop Redis, nginx and PHP-FPM
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: stop
      loop: [redis, nginx, php_fpm]
      loop_control:
        loop_var: rotation_role

    # On a drained node, HAProxy forwards requests to other nodes and closes each connection after its next response.
    # systemd stops keepalived before HAProxy.
    - name: Stop the slow services in parallel without waiting
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: stop_async
      loop: [gateway, haproxy, search, database, rabbitmq]
      loop_control:
        loop_var: rotation_role
      when: rotation_has_role

    - name: Disable the services that are configured by node size
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: disable
      loop: [database, search]
      loop_control:
        loop_var: rotation_role

    - name: Wait for all services to stop, the shared volume last
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: stop
      loop: [gateway, haproxy, dns, cache, solr, acme, metrics, rabbitmq, database, search, files]
      loop_control:
        loop_var: rotation_role
      when: rotation_has_role
