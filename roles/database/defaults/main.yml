---
# SPDX-License-Identifier: GPL-3.0-or-later
database_packages: [mariadb-server, mariadb-backup, galera-4, socat]
database_series: "{{ lookup('trivet.commerce.contract', 'database_series') }}"
database_port: "{{ lookup('trivet.commerce.contract', 'database_port') }}"
database_cluster_name: "trivet-{{ trivet_environment }}"

# Changes are applied live with SET GLOBAL.
database_buffer_pool_mib: "{{ trivet_sizing.mariadb_buffer_pool_mib }}"
database_max_connections: "{{ trivet_sizing.mariadb_max_connections }}"
database_applier_threads: "{{ [4, trivet_sizing.cpus * 2] | max }}"
database_max_allowed_packet_mib: 64
database_max_transaction_mib: 0
database_sync_commits: "{{ hostvars[inventory_hostname].database_flush_log_at_commit | default(1) | int == 1 }}"
database_flush_log_at_commit: 2
database_slow_statement_seconds: 0.25

# Changes take effect at the next rollout.
database_gcache_mib: "{{ trivet_sizing.mariadb_gcache_mib }}"
database_redo_log_mib: 256
database_keepalive_period: PT0.1S
database_join_retransmit_period: PT0.1S
database_suspect_timeout: PT3S
database_inactive_timeout: PT10S
database_binary_log_keep_seconds: 172800
database_extra_settings: {}

database_start_timeout_seconds: 3600
database_stop_timeout_seconds: 900
database_disable_owner: ansible
database_disable_expires_seconds: 3600
