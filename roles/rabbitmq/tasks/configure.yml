---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Configure RabbitMQ if enabled
  ansible.builtin.import_tasks: write_configuration.yml
  when: rabbitmq_enabled | bool
