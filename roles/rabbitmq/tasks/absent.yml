---
# SPDX-License-Identifier: GPL-3.0-or-later
# Runs if RabbitMQ is installed but disabled in the inventory. Its data is kept.
- name: Stop and disable RabbitMQ
  trivet.commerce.unit:
    name: [rabbitmq-server, epmd.socket, epmd.service]
    state: stopped
    enabled: false
