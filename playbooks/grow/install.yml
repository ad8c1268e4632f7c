---
# SPDX-License-Identifier: GPL-3.0-or-later
# The playbooks in this directory are the steps of `trivet grow`: docs/internals/grow.md.
# This one installs the packages on the new nodes, and lets them reach the first.

- name: Install the new nodes
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Check that the existing node is listed first
      ansible.builtin.assert:
        that: hostvars[groups['trivet_nodes'] | first].trivet_node_id | int == 1
        fail_msg: Ansible reads trivet-nodes.yml before the file that lists the first node; rename that file to hosts.yml
        quiet: true

    - name: Validate the variables of the services
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ grow_role }}"
        tasks_from: validate
      loop: [files, database, redis, search, solr, rabbitmq, php_fpm, nginx, cache, haproxy, dns, gateway, acme, backup, metrics]
      loop_control:
        loop_var: grow_role
      when: grow_role != 'gateway' or lookup('trivet.commerce.contract', 'trivet_gateway_mode') == 'arp'

    - name: Set up the system and the agent
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ grow_role }}"
      loop: [base, mesh, agent]
      loop_control:
        loop_var: grow_role

    - name: Install the services
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ grow_role }}"
        tasks_from: install
      loop: [files, database, redis, search, rabbitmq, nginx, php_fpm, cache, haproxy]
      loop_control:
        loop_var: grow_role

    # Otherwise a reboot would start them without their configuration. Their roles enable them again.
    - name: Disable the services at boot
      trivet.commerce.command:
        script: |
          for unit in glusterd haproxy mariadb nginx rabbitmq-server varnish varnishncsa; do
            test "$(systemctl is-enabled $unit.service 2>/dev/null)" != enabled || systemctl disable --now $unit.service || exit
          done
      changed_when: true

- name: Let the new nodes reach the first
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Update the host names and the firewall
      ansible.builtin.include_role:
        name: trivet.commerce.base
        tasks_from: members

    - name: Update the mesh peers
      ansible.builtin.include_role:
        name: trivet.commerce.mesh
        tasks_from: configure
