---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start RabbitMQ if enabled
  when: rabbitmq_enabled | bool
  block:
    - name: Read the state of RabbitMQ
      trivet.commerce.command:
        cmd: trivet-agent rabbitmq state
        drift_check: |
          trivet-agent rabbitmq state | grep -q '"settled": true'
      register: __rabbitmq_state
      changed_when: false
      check_mode: false
      failed_when: __rabbitmq_state.rc != 0 and not ansible_check_mode

    - name: Join this node to the cluster
      ansible.builtin.include_tasks: join_cluster.yml
      when:
        - not ansible_check_mode
        - not (__rabbitmq_state.stdout | from_json).settled
