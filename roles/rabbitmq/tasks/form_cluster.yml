---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Read the RabbitMQ state of every node
  trivet.commerce.command:
    cmd: trivet-agent rabbitmq report
  delegate_to: "{{ item }}"
  loop: "{{ __rabbitmq_nodes }}"
  register: __rabbitmq_reports
  changed_when: false
  run_once: true

- name: Decide whether a new cluster may be formed
  trivet.commerce.command:
    cmd: trivet-agent rabbitmq elect
    stdin: "{{ dict(__rabbitmq_nodes | zip(__rabbitmq_reports.results | map(attribute='stdout') | map('from_json'))) | to_json }}"
  register: __rabbitmq_election
  changed_when: false
  run_once: true

- name: Check that the first node is in the play
  ansible.builtin.assert:
    that: __rabbitmq_first in ansible_play_hosts
    fail_msg: a new RabbitMQ cluster must be formed on {{ __rabbitmq_first }}, which is not part of this run
    quiet: true
  run_once: true
  when: (__rabbitmq_election.stdout | from_json).may_form

- name: Form the new cluster
  trivet.commerce.command:
    cmd: trivet-agent rabbitmq form
  changed_when: true
  when:
    - inventory_hostname == __rabbitmq_first
    - (__rabbitmq_election.stdout | from_json).may_form

# If other nodes have data, wait until one of them is up.
- name: Join the cluster
  trivet.commerce.command:
    cmd: trivet-agent rabbitmq start
  register: __rabbitmq_begun
  until: __rabbitmq_begun.rc == 0 and (__rabbitmq_begun.stdout | from_json).outcome != 'nobody'
  delay: 2
  retries: "{{ (rabbitmq_start_timeout_seconds | int / 2) | int }}"
  changed_when: true
  throttle: 1
