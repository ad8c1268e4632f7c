---
# SPDX-License-Identifier: GPL-3.0-or-later
# Upgrades one node to another Debian release while its services are stopped. The rollout runs this with --limit. The provider
# then reboots the machine, and start.yml configures the services for their new versions.

- name: Upgrade the node to the next Debian release
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  vars:
    next_sources: /var/lib/trivet/next-sources
  tasks:
    - name: Complete an interrupted upgrade
      ansible.builtin.include_tasks: ../tasks/apt.yml

    - name: Gather node facts
      trivet.commerce.node_facts:

    - name: Write the package sources of the new release
      ansible.builtin.include_tasks: ../tasks/next_sources.yml

    - name: Activate the new package sources
      trivet.commerce.command:
        script: |
          set -eu
          cd {{ next_sources }}
          for file in sources.list sources.list.d/*; do
            test ! -f "$file" || cat "$file" >/etc/apt/"$file"
          done
          rm -rf {{ next_sources }}
      changed_when: true

    # These settings decide which PHP and MariaDB the upgrade keeps, and may have changed since the last converge.
    - name: Write the PHP and MariaDB sources for the new release
      trivet.commerce.files:
        directories: [{path: /etc/apt/keyrings}]
        files: "{{ rotation_sources.files }}"
        absent: "{{ rotation_sources.absent }}"
      vars:
        rotation_sources: "{{ lookup('trivet.commerce.package_sources', release=rotation_release) }}"

    - name: Upgrade all packages
      ansible.builtin.include_tasks: ../tasks/apt.yml
      vars:
        rotation_apt_commands: |
          apt -o Acquire::Retries=3 --error-on=any update
          apt full-upgrade

- name: Set up the node for the new release
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Install and configure the base system for the new release
      ansible.builtin.include_role:
        name: trivet.commerce.base
        tasks_from: "{{ rotation_tasks }}"
      loop: [install, configure]
      loop_control:
        loop_var: rotation_tasks

    - name: Install the packages of every service
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: install
      loop: [agent, files, database, redis, search, php_fpm, nginx, haproxy, gateway, backup]
      loop_control:
        loop_var: rotation_role

    - name: Remove leftovers of the previous release
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: leave_former
      loop: [files, redis, php_fpm, search]
      loop_control:
        loop_var: rotation_role

    # Before the reboot: the packages' own units must not start, and the agent must know the new unit names.
    - name: Configure the services whose units have changed
      ansible.builtin.include_role:
        name: "trivet.commerce.{{ rotation_role }}"
        tasks_from: configure
      loop: [agent, redis, php_fpm]
      loop_control:
        loop_var: rotation_role

    - name: Compile the agent for the new Python version
      trivet.commerce.command:
        argv: [python3, -I, -S, /usr/local/lib/trivet/agent.pyz, compile]
      changed_when: true
