---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: rabbitmq
  author: Trivet
  description: Run a RabbitMQ cluster with one broker per node
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
  galaxy_tags: [rabbitmq, amqp, queue, cluster]
dependencies: []
