---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop RabbitMQ without waiting
  ansible.builtin.import_tasks: stop_async.yml

- name: Wait for RabbitMQ to stop
  trivet.commerce.unit:
    name: "{{ __rabbitmq_unit }}"
    state: stopped
  timeout: "{{ rabbitmq_stop_timeout_seconds | int + 30 }}"
  when: rabbitmq_enabled | bool
