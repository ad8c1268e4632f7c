---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run a RabbitMQ cluster with one broker per node
    description:
      - Does nothing unless C(rabbitmq_enabled) is true. The application connects through HAProxy on 127.0.0.1:5672.
      - A new cluster is formed only if no node has cluster data.
    options: &options
      rabbitmq_enabled:
        description: Enable RabbitMQ. Set it for all nodes.
        type: bool
        default: false
      rabbitmq_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [rabbitmq-server]
      rabbitmq_port:
        description: Broker port on the node's address. Set it for all nodes.
        type: int
        default: 5672
      rabbitmq_cluster_name:
        description: Cluster name.
        type: str
        default: "trivet-{{ trivet_environment }}"
      rabbitmq_virtual_host:
        description: The application's virtual host.
        type: str
        default: shop
      rabbitmq_user:
        description: The application's user, with the password C(trivet_secrets.rabbitmq_password).
        type: str
        default: shop
      rabbitmq_queue_type:
        description: Default type of new durable queues. V(classic_mirrored) needs Debian 12.
        type: str
        choices: [quorum, classic_mirrored]
        default: quorum
      rabbitmq_memory_limit_mib:
        description: Memory use in MiB at which publishers are blocked, at least 128. Applied live.
        type: int
        default: "{{ trivet_sizing.rabbitmq_memory_limit_mib }}"
      rabbitmq_disk_free_minimum_mib:
        description: Free disk space in MiB below which publishers are blocked. Applied live.
        type: int
        default: 512
      rabbitmq_wal_max_mib:
        description: Write-ahead log size of quorum queues in MiB, also held in memory.
        type: int
        default: "{{ trivet_sizing.rabbitmq_memory_limit_mib // 4 }}"
      rabbitmq_net_tick_seconds:
        description: Seconds until an unresponsive broker counts as down and a minority pauses, at least 8. Changes need all brokers restarted.
        type: int
        default: 20
      rabbitmq_plugins:
        description: Plugins to enable. C(rabbitmq_management) and C(rabbitmq_prometheus) listen only on 127.0.0.1.
        type: list
        elements: str
        default: []
      rabbitmq_extra_settings:
        description: Extra broker settings. Changes need a restart.
        type: dict
        default: {}
      rabbitmq_start_timeout_seconds:
        description: Seconds to wait for a broker to join and start its queue replicas.
        type: int
        default: 600
      rabbitmq_stop_timeout_seconds:
        description: Shutdown timeout in seconds.
        type: int
        default: 120
      rabbitmq_stop_needed:
        description: Stop a broker even if queues would stop or lose messages.
        type: bool
        default: false
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
