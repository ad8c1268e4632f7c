---
# SPDX-License-Identifier: GPL-3.0-or-later
rabbitmq_enabled: "{{ lookup('trivet.commerce.contract', 'rabbitmq_enabled') }}"
rabbitmq_packages: [rabbitmq-server]
rabbitmq_port: "{{ lookup('trivet.commerce.contract', 'rabbitmq_port') }}"
rabbitmq_cluster_name: "trivet-{{ trivet_environment }}"

rabbitmq_virtual_host: "{{ lookup('trivet.commerce.contract', 'rabbitmq_virtual_host') }}"
rabbitmq_user: "{{ lookup('trivet.commerce.contract', 'rabbitmq_user') }}"
rabbitmq_queue_type: quorum

# Changes are applied live.
rabbitmq_memory_limit_mib: "{{ trivet_sizing.rabbitmq_memory_limit_mib }}"
rabbitmq_disk_free_minimum_mib: 512

# Changes take effect at the next rollout.
rabbitmq_wal_max_mib: "{{ trivet_sizing.rabbitmq_memory_limit_mib // 4 }}"
rabbitmq_net_tick_seconds: 20
rabbitmq_plugins: []
rabbitmq_extra_settings: {}

rabbitmq_start_timeout_seconds: 600
rabbitmq_stop_timeout_seconds: 120
rabbitmq_stop_needed: false
