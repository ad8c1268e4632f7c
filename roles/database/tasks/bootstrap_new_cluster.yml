---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install and configure MariaDB
  ansible.builtin.import_tasks: install_and_configure.yml

- name: Read the state of every member
  ansible.builtin.import_tasks: members.yml

# A new cluster has no traffic, so members may join at once; Galera queues the transfers. Members that have data, or were
# started unconfigured, are left to main.yml.
- name: Form a new cluster and start its members without waiting
  when:
    - __database_members.results | selectattr('uuid') | length == 0
    - __database_members.results | selectattr('databases') | length == 0
    - not (__database_members.results | map(attribute='view_saved') | select | list)
    - not (__database_members.results | map(attribute='standalone') | select | list)
  block:
    - name: Decide how to start the cluster
      ansible.builtin.import_tasks: decide.yml

    - name: Mark the start as incomplete
      ansible.builtin.import_tasks: unfinished.yml

    - name: Form a new cluster on the first node
      ansible.builtin.include_tasks: bootstrap_first_member.yml
      when: __database_plan.formation == 'bootstrap'

    - name: Start MariaDB without waiting
      ansible.builtin.include_tasks: start_async.yml
      vars:
        __database_tables_copied: "{{ hostvars[__database_first].__database_bootstrapped.stdout }}"
      when:
        - __database_plan.formation == 'bootstrap'
        - inventory_hostname != __database_first
