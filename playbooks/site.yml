---
# SPDX-License-Identifier: GPL-3.0-or-later
# Everything, on every node: from bare Debian to a serving cluster, or from a drifted one back to what the inventory says.
# Input is checked on all nodes before the first change on any. Each role's part has a tag of the role's name.

- name: Check every web node before anything is touched
  ansible.builtin.import_playbook: web/validate.yml

- name: Check the grid machine before anything is touched
  ansible.builtin.import_playbook: grid/validate.yml

- name: Check every edge before anything is touched
  ansible.builtin.import_playbook: edge/validate.yml

- name: Check every node before anything is touched
  tags: always
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:
        packages: true

    - name: Check the input of every role
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ site_role }}"
        tasks_from: validate
        apply: {tags: always}
      loop: "{{ trivet_service_roles }}"
      loop_control:
        loop_var: site_role
      when: site_role != 'gateway' or lookup('trivet.commerce.contract', 'trivet_gateway_mode') == 'arp'
      vars:
        trivet_service_roles:
          [base, mesh, agent, files, database, redis, search, solr, rabbitmq, php_fpm, nginx, cache, haproxy, dns, gateway, acme, backup, metrics]

    - name: Check the input of the application's role
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
        tasks_from: validate
        apply: {tags: always}
      when: trivet_application.role is defined

- name: Bring every node to what the inventory says
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    # By the play above, for all nodes.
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
  # The arguments of every role were checked with its input: rolespec_validate would do it a second time.
  tasks:
    - name: Bring the system itself to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.base
        rolespec_validate: false
      tags: base

    - name: Bring the way from node to node to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.mesh
        rolespec_validate: false
      tags: mesh

    # What starts long goes on beside the rest on new nodes, the longest first.
    - name: Begin with the search engine where it does not run yet
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: bootstrap
        apply: {tags: search}
      tags: search

    - name: Bring the agent to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.agent
        rolespec_validate: false
      tags: agent

    - name: Begin with the database where there is none yet
      ansible.builtin.include_role:
        name: trivet.commerce.database
        tasks_from: bootstrap
        apply: {tags: database}
      tags: database

    - name: Bring the shared files to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.files
        rolespec_validate: false
      tags: files

    - name: Bring the cache and the sessions to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.redis
        rolespec_validate: false
      tags: redis

    - name: Bring the application's processes to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.php_fpm
        rolespec_validate: false
      tags: php_fpm

    - name: Bring the web server to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.nginx
        rolespec_validate: false
      tags: nginx

    - name: Bring the page cache to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.cache
        rolespec_validate: false
      tags: cache

    - name: Bring the proxy to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.haproxy
        rolespec_validate: false
      tags: haproxy

    - name: Bring the messages to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.rabbitmq
        rolespec_validate: false
      tags: rabbitmq

    - name: Bring the search engine to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.search
        rolespec_validate: false
      tags: search

    - name: Bring the database to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.database
        rolespec_validate: false
      tags: database

    - name: Bring Solr to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.solr
        rolespec_validate: false
      tags: solr

    - name: Bring the names to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.dns
        rolespec_validate: false
      tags: dns

    - name: Bring the gateway addresses to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.gateway
        rolespec_validate: false
      tags: gateway

    - name: Bring the certificate to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.acme
        rolespec_validate: false
      tags: acme

    - name: Bring the application to what the inventory says
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
        rolespec_validate: false
        apply: {tags: application}
      tags: application
      when: trivet_application.role is defined

    - name: Stop a page cache that no proxy uses any more
      ansible.builtin.import_role:
        name: trivet.commerce.cache
        tasks_from: absent
      tags: cache

    - name: Bring backups to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.backup
        rolespec_validate: false
      tags: backup

    - name: Bring metrics to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.metrics
        rolespec_validate: false
      tags: metrics

  post_tasks:
    - name: Let the nodes repair themselves from now on
      ansible.builtin.include_role:
        name: trivet.commerce.agent
        tasks_from: heal
        apply: {tags: agent}
      tags: agent

- name: Bring every web node to what the inventory says
  ansible.builtin.import_playbook: web/configure.yml

- name: Bring the grid machine to what the inventory says
  ansible.builtin.import_playbook: grid/configure.yml

- name: Bring every edge to what the inventory says
  ansible.builtin.import_playbook: edge/configure.yml
