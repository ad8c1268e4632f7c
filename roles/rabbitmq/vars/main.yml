---
# SPDX-License-Identifier: GPL-3.0-or-later
__rabbitmq_nodes: "{{ groups['trivet_nodes'] }}"
__rabbitmq_first: "{{ groups['trivet_nodes'] | first }}"
__rabbitmq_is_4: "{{ lookup('trivet.commerce.contract', 'base_debian_release') != 'bookworm' }}"
# RabbitMQ 4 removed mirrored queues.
__rabbitmq_queue_types: "{{ ['quorum'] + ([] if __rabbitmq_is_4 else ['classic_mirrored']) }}"
__rabbitmq_unit: rabbitmq-server
__rabbitmq_cookie: "{{ lookup('trivet.commerce.contract', 'rabbitmq_home') }}/.erlang.cookie"
__rabbitmq_live: /etc/rabbitmq/conf.d/90-trivet-live.conf
__rabbitmq_drop_in: /etc/systemd/system/rabbitmq-server.service.d/trivet.conf
# A stopped broker reads the limits when it starts.
__rabbitmq_limits_script: |
  systemctl is-active --quiet {{ __rabbitmq_unit }} || exit 0
  trivet-agent rabbitmq limits --memory-mib {{ rabbitmq_memory_limit_mib | int }} --disk-mib {{ rabbitmq_disk_free_minimum_mib | int }}
__rabbitmq_epmd: /etc/systemd/system/epmd.socket.d/trivet.conf
# Erlang treats a host name with a dot as a long name. Nodes with long and short names cannot connect to each other.
__rabbitmq_dotted: "{{ groups['trivet_nodes'] | select('search', '[.]') | list }}"
# Plugins that open a port, with the prefix of their settings.
__rabbitmq_listening_plugins: {rabbitmq_management: management, rabbitmq_prometheus: prometheus}
__rabbitmq_definitions:
  cluster: "{{ rabbitmq_cluster_name }}"
  virtual_host: "{{ rabbitmq_virtual_host }}"
  user: "{{ rabbitmq_user }}"
  password: "{{ trivet_secrets.rabbitmq_password }}"
  queue_type: "{{ rabbitmq_queue_type }}"
