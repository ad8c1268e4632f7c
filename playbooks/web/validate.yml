---
# SPDX-License-Identifier: GPL-3.0-or-later
# The input of every role that a web node has. Changes nothing.

- name: Check every web node
  tags: always
  hosts: trivet_web
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Look at what the node has
      trivet.commerce.node_facts:

    - name: Check the input of every role
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ web_role }}"
        tasks_from: validate
      loop: [base, mesh, agent, files, php_fpm, nginx, haproxy, metrics]
      loop_control:
        loop_var: web_role

    - name: Check the input of the application's role
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
        tasks_from: validate
      when: trivet_application.role is defined
