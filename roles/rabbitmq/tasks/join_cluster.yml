---
# SPDX-License-Identifier: GPL-3.0-or-later
# How a node starts depends on the state of all nodes, not only on its own.
- name: Start the broker and join the existing cluster
  trivet.commerce.command:
    cmd: trivet-agent rabbitmq start
  register: __rabbitmq_begun
  changed_when: __rabbitmq_begun is succeeded and (__rabbitmq_begun.stdout | from_json).outcome != 'nobody'
  throttle: 1

- name: Form a new cluster if no node has cluster data
  ansible.builtin.include_tasks: form_cluster.yml
  # A node whose broker was already running has no result.
  when: >-
    ansible_play_hosts | map('extract', hostvars, '__rabbitmq_begun') | select('defined')
    | map(attribute='stdout') | select('search', 'nobody') | length > 0

- name: Enable RabbitMQ at boot
  trivet.commerce.unit:
    name: "{{ __rabbitmq_unit }}"
    enabled: true

- name: Wait for the broker to join and replicate every queue
  trivet.commerce.command:
    cmd: trivet-agent rabbitmq settle {{ rabbitmq_start_timeout_seconds | int }}
  register: __rabbitmq_settled
  changed_when: false
