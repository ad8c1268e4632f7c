---
# SPDX-License-Identifier: GPL-3.0-or-later
# A web node, from bare Debian to a serving nginx: the web tier, the client of the shared files, and a local HAProxy for the
# application. Run by site.yml after the service nodes, and by `trivet web scale-out` with --limit.

- name: Bring every web node to what the inventory says
  hosts: trivet_web
  become: true
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:
      tags: always
  vars:
    base_packages_of_roles: >-
      {{ (files_packages + php_fpm_packages + nginx_packages + haproxy_packages + agent_packages
          + ((metrics_enabled | bool) | ternary(php_fpm_profiler_packages, []))
          + ((mesh_enabled | bool) | ternary(mesh_packages, []))) | unique | sort }}
  tasks:
    - name: Bring the system itself to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.base
      tags: base

    - name: Bring the way from node to node to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.mesh
      tags: mesh

    - name: Bring the agent to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.agent
      tags: agent

    - name: Bring the proxy to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.haproxy
      tags: haproxy

    - name: Bring the client of the shared files to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.files
      tags: files

    - name: Bring the application to what the inventory says
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
        apply: {tags: application}
      tags: application
      when: trivet_application.role is defined

    - name: Bring the application's processes to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.php_fpm
      tags: php_fpm

    - name: Bring the web server to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.nginx
      tags: nginx

    - name: Bring metrics to what the inventory says
      ansible.builtin.import_role:
        name: trivet.commerce.metrics
      tags: metrics
