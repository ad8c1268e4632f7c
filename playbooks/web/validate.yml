---
# SPDX-License-Identifier: GPL-3.0-or-later
# Validates the variables of every role of a web node. Changes nothing.

- name: Validate the web nodes
  tags: always
  hosts: trivet_web
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:

    - name: Validate the variables of every role
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ web_role }}"
        tasks_from: validate
      loop: [base, mesh, agent, files, php_fpm, nginx, haproxy, metrics]
      loop_control:
        loop_var: web_role

    - name: Validate the variables of the application role
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
        tasks_from: validate
      when: trivet_application.role is defined
