---
# SPDX-License-Identifier: GPL-3.0-or-later
# Joins the search engines. They get no shard until every index has a replica, so none has its only copy on a new node.

- name: Keep the shards on the first node
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Exclude the new nodes from shard allocation
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: exclude_new_nodes

- name: Start the new search engines
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Configure the search engine and start it without waiting
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: bootstrap

- name: Let the first search engine accept members
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Restart an engine that uses single-node discovery
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: accept_members

- name: Join the search cluster
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Set up the search engine
      ansible.builtin.include_role:
        name: trivet.commerce.search

- name: Replicate the indices
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Give every index a replica, and allow shards on the new nodes
      ansible.builtin.include_role:
        name: trivet.commerce.search
        tasks_from: include_new_nodes
