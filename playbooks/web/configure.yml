---
# SPDX-License-Identifier: GPL-3.0-or-later
# Sets up web nodes, starting from plain Debian: nginx, PHP-FPM, the shared files client and a local HAProxy for the
# application. site.yml runs this after the service nodes, and `trivet web scale-out` runs it with --limit.

- name: Converge the web nodes
  hosts: trivet_web
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  pre_tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
      tags: always
  vars:
    base_packages_of_roles: >-
      {{ (files_packages + php_fpm_packages + nginx_packages + haproxy_packages + agent_packages
          + ((metrics_enabled | bool) | ternary(php_fpm_profiler_packages, []))
          + ((mesh_enabled | bool) | ternary(mesh_packages, []))) | unique | sort }}
  tasks:
    - name: Converge the base system
      ansible.builtin.import_role:
        name: trivet.commerce.base
      tags: base

    - name: Converge the WireGuard mesh
      ansible.builtin.import_role:
        name: trivet.commerce.mesh
      tags: mesh

    - name: Converge the agent
      ansible.builtin.import_role:
        name: trivet.commerce.agent
      tags: agent

    - name: Converge HAProxy
      ansible.builtin.import_role:
        name: trivet.commerce.haproxy
      tags: haproxy

    - name: Converge the shared files client
      ansible.builtin.import_role:
        name: trivet.commerce.files
      tags: files

    - name: Converge the application
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
        apply: {tags: application}
      tags: application
      when: trivet_application.role is defined

    - name: Converge PHP-FPM
      ansible.builtin.import_role:
        name: trivet.commerce.php_fpm
      tags: php_fpm

    - name: Converge nginx
      ansible.builtin.import_role:
        name: trivet.commerce.nginx
      tags: nginx

    - name: Converge metrics
      ansible.builtin.import_role:
        name: trivet.commerce.metrics
      tags: metrics
