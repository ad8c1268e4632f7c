---
# SPDX-License-Identifier: GPL-3.0-or-later
# A broker without data joins its cluster immediately. The caller must run start afterwards.
- name: Start RabbitMQ without waiting
  trivet.commerce.command:
    cmd: trivet-agent rabbitmq start
  register: __rabbitmq_begun
  when: rabbitmq_enabled | bool
  changed_when: __rabbitmq_begun is succeeded and (__rabbitmq_begun.stdout | from_json).outcome != 'nobody'
