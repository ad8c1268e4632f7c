---
# SPDX-License-Identifier: GPL-3.0-or-later
# Stops and disables the services of a drained web node whose machine is not deleted.
# `trivet web scale-in` runs this with --limit.

- name: Stop the web node
  hosts: trivet_web
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:

    - name: Stop each service in order
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ web_role }}"
        tasks_from: stop
      loop: [nginx, php_fpm, haproxy, metrics, files, agent]
      loop_control:
        loop_var: web_role

    - name: Disable the services
      trivet.commerce.unit:
        name:
          - nginx.service
          - php{{ php_fpm_version }}-fpm.service
          - haproxy.service
          - trivet-shared.service
          - trivet-agent.service
        enabled: false

    - name: Disable the metrics recorder
      trivet.commerce.unit:
        name: trivet-metrics.service
        enabled: false
      when: lookup('trivet.commerce.contract', 'metrics_enabled')
