---
# SPDX-License-Identifier: GPL-3.0-or-later
# The caller must run stop afterwards.
- name: Stop RabbitMQ if enabled
  when: rabbitmq_enabled | bool
  block:
    - name: Read which queues depend on this broker
      trivet.commerce.command:
        cmd: trivet-agent rabbitmq state
      register: __rabbitmq_state
      changed_when: false
      check_mode: false

    - name: Check that no queue depends on this broker
      ansible.builtin.assert:
        that: rabbitmq_stop_needed | bool or (__rabbitmq_state.stdout | from_json).needed_by == []
        fail_msg: >-
          {{ inventory_hostname }} is needed by {{ (__rabbitmq_state.stdout | from_json).needed_by | length }} queues, which would stop or lose messages
          without it. Bring the other nodes back first, or set rabbitmq_stop_needed to stop it anyway.
        quiet: true

    - name: Stop RabbitMQ without waiting
      trivet.commerce.unit:
        name: "{{ __rabbitmq_unit }}"
        state: stopped
        no_block: true
