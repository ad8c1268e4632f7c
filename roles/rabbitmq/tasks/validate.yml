---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the RabbitMQ settings
  ansible.builtin.assert:
    that:
      - __rabbitmq_nodes | length in [1, 3]
      - __rabbitmq_dotted | length in [0, __rabbitmq_nodes | length]
      - rabbitmq_queue_type in __rabbitmq_queue_types
      - rabbitmq_memory_limit_mib | int >= 128
      - rabbitmq_net_tick_seconds | int >= 8
      - trivet_secrets.rabbitmq_password | default('') is match('^[A-Za-z0-9_.~-]{16,}$')
      - trivet_secrets.rabbitmq_erlang_cookie | default('') is match('^[A-Za-z0-9_.~-]{16,}$')
    fail_msg: >-
      RabbitMQ needs one or three nodes, either all with a dot in their name or none; rabbitmq_queue_type must be
      {{ __rabbitmq_queue_types | join(' or ') }}, rabbitmq_memory_limit_mib at least 128 and rabbitmq_net_tick_seconds at least 8;
      trivet_secrets.rabbitmq_password and trivet_secrets.rabbitmq_erlang_cookie must have at least 16 letters, digits or _ . ~ -
    quiet: true
  when: rabbitmq_enabled | bool
