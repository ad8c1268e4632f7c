---
# SPDX-License-Identifier: GPL-3.0-or-later
# Starts the application on the new nodes, which get no requests yet.

- name: Update the first node's lists of members
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Update the agent, the page cache and nginx
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ grow_role }}"
      loop: [agent, cache, nginx]
      loop_control:
        loop_var: grow_role

    # Its settings may depend on the number of nodes.
    - name: Update the application
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
      when: trivet_application.role is defined

    - name: Restart the healer
      ansible.builtin.include_role:
        name: trivet.commerce.agent
        tasks_from: heal

- name: Start the application on the new nodes
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Mount the shared volume
      ansible.builtin.include_role:
        name: trivet.commerce.files
        tasks_from: start

    # HAProxy comes before PHP-FPM, because the release's workers need it at once.
    - name: Set up the web services
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ grow_role }}"
      loop: [cache, haproxy, php_fpm, nginx]
      loop_control:
        loop_var: grow_role

    - name: Set up the application
      ansible.builtin.include_role:
        name: "{{ trivet_application.role }}"
      when: trivet_application.role is defined
