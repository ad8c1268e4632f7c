---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run a MariaDB Galera member on each node
    description:
      - The application reaches the elected writer through the local HAProxy.
      - The state of all nodes decides how a member starts. If data exists but no member is primary, the role fails and reports each state.
    options: &options
      database_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [mariadb-server, mariadb-backup, galera-4, socat]
      database_series:
        description: MariaDB series, fixed after the first converge. Any but Debian's needs C(database_source).
        type: str
        default: "11.8"
      database_port:
        description: Port of the local server.
        type: int
        default: 3307
      database_cluster_name:
        description: Galera cluster name. A rollout cannot change it.
        type: str
        default: "trivet-{{ trivet_environment }}"
      database_buffer_pool_mib:
        description: InnoDB buffer pool size in MiB. Applied live.
        type: int
        default: "{{ trivet_sizing.mariadb_buffer_pool_mib }}"
      database_max_connections:
        description: Connection limit per member. Every PHP-FPM child of every node may use one. Applied live.
        type: int
        default: "{{ trivet_sizing.mariadb_max_connections }}"
      database_applier_threads:
        description: Replication applier threads. Applied live.
        type: int
        default: "{{ [4, trivet_sizing.cpus * 2] | max }}"
      database_max_allowed_packet_mib:
        description: Maximum packet size in MiB. Applied live.
        type: int
        default: 64
      database_max_transaction_mib:
        description:
          - Maximum transaction size in MiB, up to 2047; 0 is unlimited. Applied live. A huge transaction blocks all writes.
          - With any limit, MariaDB 10.11 rejects some joined UPDATEs, including Magento's price update (error 4165, MDEV-28750).
        type: int
        default: 0
      database_sync_commits:
        description: Flush commits to disk before acknowledging them. True unless the inventory sets O(database_flush_log_at_commit) to 0 or 2. Applied live.
        type: bool
        default: "{{ hostvars[inventory_hostname].database_flush_log_at_commit | default(1) | int == 1 }}"
      database_slow_statement_seconds:
        description: Slow query threshold in seconds, with C(metrics_enabled); values are not recorded. Applied live.
        type: float
        default: 0.25
      database_flush_log_at_commit:
        description:
          - InnoDB flush mode without O(database_sync_commits). Applied live.
          - With 0 or 2, a power loss on all nodes loses about a second of commits.
        type: int
        default: 2
      database_gcache_mib:
        description: Galera cache size in MiB. An absent member that missed more needs a full transfer (SST).
        type: int
        default: "{{ trivet_sizing.mariadb_gcache_mib }}"
      database_redo_log_mib:
        description: InnoDB redo log size in MiB.
        type: int
        default: 256
      database_keepalive_period:
        description: Keepalive interval (ISO 8601, at least 0.1 s).
        type: str
        default: PT0.1S
      database_join_retransmit_period:
        description: Retransmit interval during membership changes, while writes wait (ISO 8601, at least 0.1 s).
        type: str
        default: PT0.1S
      database_suspect_timeout:
        description: Time until an unresponsive member is evicted by consensus, while writes wait (ISO 8601).
        type: str
        default: PT3S
      database_inactive_timeout:
        description: Time until an unresponsive member is evicted without consensus (ISO 8601).
        type: str
        default: PT10S
      database_binary_log_keep_seconds:
        description: Seconds that binary logs stay on the node. They are written with C(backup_enabled).
        type: int
        default: 172800
      database_extra_settings:
        description: Extra server settings. Changes need a restart.
        type: dict
        default: {}
      database_start_timeout_seconds:
        description: Start timeout in seconds, including a full state transfer.
        type: int
        default: 3600
      database_stop_timeout_seconds:
        description: Shutdown timeout in seconds.
        type: int
        default: 900
      database_disable_owner:
        description: Owner recorded when MariaDB is disabled.
        type: str
        default: ansible
      database_disable_expires_seconds:
        description: Seconds until a disabled MariaDB is enabled automatically.
        type: int
        default: 3600
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
