---
# SPDX-License-Identifier: GPL-3.0-or-later
# Stops the web tier of a drained web node that stays with its owner, and keeps it from starting with the machine.
# Run by `trivet web scale-in` with --limit.

- name: Stop the web node
  hosts: trivet_web
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:

    - name: Stop one service after the other
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ web_role }}"
        tasks_from: stop
      loop: [nginx, php_fpm, haproxy, metrics, files, agent]
      loop_control:
        loop_var: web_role

    - name: Keep the services from starting with the machine
      trivet.commerce.unit:
        name:
          - nginx.service
          - php{{ php_fpm_version }}-fpm.service
          - haproxy.service
          - trivet-shared.service
          - trivet-agent.service
        enabled: false

    - name: Keep the recorder of metrics from starting with the machine
      trivet.commerce.unit:
        name: trivet-metrics.service
        enabled: false
      when: lookup('trivet.commerce.contract', 'metrics_enabled')
