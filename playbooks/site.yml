---
# SPDX-License-Identifier: GPL-3.0-or-later
# Converges all machines to the inventory, whether they run plain Debian or have drifted.
# Variables are validated on all machines before any is changed. Each role is tagged with its name.
# `trivet converge` runs only the roles that differ, and names them in trivet_changed_roles to skip the others' validation.

- name: Validate the web nodes
  ansible.builtin.import_playbook: web/validate.yml

- name: Validate the grid machine
  ansible.builtin.import_playbook: grid/validate.yml

- name: Validate the edges
  ansible.builtin.import_playbook: edge/validate.yml

- name: Validate the nodes
  tags: always
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Validate the variables of every role
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ site_role }}"
        tasks_from: validate
        apply: {tags: always}
      loop: "{{ trivet_service_roles }}"
      loop_control:
        loop_var: site_role
      when:
        - site_role in trivet_changed_roles | default(trivet_service_roles)
        - site_role != 'gateway' or lookup('trivet.commerce.contract', 'trivet_gateway_mode') == 'arp'
      vars:
        trivet_service_roles:
          [base, mesh, agent, files, database, redis, search, solr, rabbitmq, php_fpm, nginx, cache, haproxy, dns, gateway, acme, backup, metrics]

    - name: Validate the variables of the application role
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
        tasks_from: validate
        apply: {tags: always}
      when:
        - trivet_application.role is defined
        - "'application' in trivet_changed_roles | default(['application'])"

- name: Converge the nodes
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  vars:
    # The previous play validated all nodes.
    trivet_input_checked: true
    # One package transaction for all roles (docs/internals/ansible.md).
    # The defaults of all roles of a play are in scope.
    base_packages_of_roles: >-
      {{ (files_packages + database_packages + redis_packages + search_packages + php_fpm_packages
          + nginx_packages + haproxy_packages + agent_packages
          + ((lookup('trivet.commerce.contract', 'trivet_gateway_mode') == 'arp') | ternary(gateway_packages, []))
          + ((mesh_enabled | bool) | ternary(mesh_packages, []))
          + ((rabbitmq_enabled | bool) | ternary(rabbitmq_packages, []))
          + ((solr_enabled | bool) | ternary(solr_packages, []))
          + ((cache_enabled | bool) | ternary(cache_packages, []))
          + ((dns_enabled | bool) | ternary(dns_packages, []))
          + ((acme_enabled | bool) | ternary(acme_packages, []))
          + ((metrics_enabled | bool) | ternary(metrics_packages + php_fpm_profiler_packages, []))
          + ((backup_enabled | bool) | ternary(backup_packages, []))) | unique | sort }}
    base_package_files_of_roles: "{{ search_package_files }}"
  # The arguments of every role are already validated; rolespec_validate would repeat that.
  tasks:
    - name: Converge the base system
      ansible.builtin.import_role:
        name: trivet.commerce.base
        rolespec_validate: false
      tags: base

    - name: Converge the WireGuard mesh
      ansible.builtin.import_role:
        name: trivet.commerce.mesh
        rolespec_validate: false
      tags: mesh

    # On new nodes, slow services start in the background, slowest first.
    - name: Bootstrap the search engine on new nodes
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: bootstrap
        apply: {tags: search}
      tags: search

    - name: Converge the agent
      ansible.builtin.import_role:
        name: trivet.commerce.agent
        rolespec_validate: false
      tags: agent

    - name: Bootstrap the database on new nodes
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: bootstrap
        apply: {tags: database}
      tags: database

    - name: Converge the shared files
      ansible.builtin.import_role:
        name: trivet.commerce.files
        rolespec_validate: false
      tags: files

    - name: Converge Redis
      ansible.builtin.import_role:
        name: trivet.commerce.redis
        rolespec_validate: false
      tags: redis

    - name: Converge PHP-FPM
      ansible.builtin.import_role:
        name: trivet.commerce.php_fpm
        rolespec_validate: false
      tags: php_fpm

    - name: Converge nginx
      ansible.builtin.import_role:
        name: trivet.commerce.nginx
        rolespec_validate: false
      tags: nginx

    - name: Converge the page cache
      ansible.builtin.import_role:
        name: trivet.commerce.cache
        rolespec_validate: false
      tags: cache

    - name: Converge HAProxy
      ansible.builtin.import_role:
        name: trivet.commerce.haproxy
        rolespec_validate: false
      tags: haproxy

    - name: Converge RabbitMQ
      ansible.builtin.import_role:
        name: trivet.commerce.rabbitmq
        rolespec_validate: false
      tags: rabbitmq

    - name: Converge the search engine
      ansible.builtin.import_role:
        name: trivet.commerce.search
        rolespec_validate: false
      tags: search

    - name: Converge the database
      ansible.builtin.import_role:
        name: trivet.commerce.database
        rolespec_validate: false
      tags: database

    - name: Converge Solr
      ansible.builtin.import_role:
        name: trivet.commerce.solr
        rolespec_validate: false
      tags: solr

    - name: Converge DNS
      ansible.builtin.import_role:
        name: trivet.commerce.dns
        rolespec_validate: false
      tags: dns

    - name: Converge the gateway addresses
      ansible.builtin.import_role:
        name: trivet.commerce.gateway
        rolespec_validate: false
      tags: gateway

    - name: Converge the ACME certificate
      ansible.builtin.import_role:
        name: trivet.commerce.acme
        rolespec_validate: false
      tags: acme

    - name: Converge the application
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
        rolespec_validate: false
        apply: {tags: application}
      tags: application
      when: trivet_application.role is defined

    - name: Stop the page cache if it is disabled
      ansible.builtin.import_role:
        name: trivet.commerce.cache
        tasks_from: absent
      tags: cache

    - name: Converge backups
      ansible.builtin.import_role:
        name: trivet.commerce.backup
        rolespec_validate: false
      tags: backup

    - name: Converge metrics
      ansible.builtin.import_role:
        name: trivet.commerce.metrics
        rolespec_validate: false
      tags: metrics

  post_tasks:
    - name: Start the healer
      ansible.builtin.include_role:
        name: trivet.commerce.agent
        tasks_from: heal
        apply: {tags: agent}
      tags: agent

- name: Converge the web nodes
  ansible.builtin.import_playbook: web/configure.yml

- name: Converge the grid machine
  ansible.builtin.import_playbook: grid/configure.yml

- name: Converge the edges
  ansible.builtin.import_playbook: edge/configure.yml
