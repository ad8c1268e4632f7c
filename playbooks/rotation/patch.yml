---
# SPDX-License-Identifier: GPL-3.0-or-later
# Upgrades the packages of one node while its services are stopped. The rollout runs this with --limit, followed by start.yml.
# The base role's policy-rc.d prevents packages from starting or restarting services.

- name: Patch the node
  hosts: trivet_nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Complete an interrupted upgrade
      ansible.builtin.include_tasks: ../tasks/apt.yml

    - name: Upgrade all packages and remove unused ones
      ansible.builtin.apt:
        update_cache: true
        upgrade: dist
        autoremove: true
        dpkg_options: force-confold,force-confdef
        lock_timeout: 300
