---
# SPDX-License-Identifier: GPL-3.0-or-later
# Joins the brokers, which adds a replica of every quorum queue on each.

- name: Join the RabbitMQ cluster
  hosts: trivet_nodes[1:]
  become: true
  gather_facts: false
  any_errors_fatal: true
  max_fail_percentage: 0
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Set up RabbitMQ
      ansible.builtin.include_role:
        name: trivet.commerce.rabbitmq

- name: Make the first broker pause in a minority
  hosts: trivet_nodes[0]
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:
        packages: true

    - name: Write the RabbitMQ configuration
      ansible.builtin.include_role:
        name: trivet.commerce.rabbitmq
        tasks_from: configure

    - name: Apply the partition handling without a restart
      trivet.commerce.command:
        argv: [rabbitmqctl, eval, "application:set_env(rabbit, cluster_partition_handling, pause_minority)."]
      changed_when: true
