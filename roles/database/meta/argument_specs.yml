---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: MariaDB with Galera, one member on each node
    description:
      - One member of the Galera cluster on each of the nodes, or a cluster of one where there is one node.
      - Listens on the node's own address and on 127.0.0.1; the application reaches the elected writer through the local HAProxy.
      - How a node starts is decided from the state of all nodes. With data on disk and no primary member it fails with the evidence.
    options: &options
      database_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [mariadb-server, mariadb-backup, galera-4, socat]
      database_series:
        description:
          - MariaDB series, by default that of the nodes' Debian. Another one needs C(database_source).
          - It cannot be changed after the first converge.
        type: str
        default: "11.8"
      database_port:
        description: Port of the node's own server.
        type: int
        default: 3307
      database_cluster_name:
        description: Name of the cluster. All members share it; it cannot be changed in a rotation.
        type: str
        default: "trivet-{{ trivet_environment }}"
      database_buffer_pool_mib:
        description: InnoDB buffer pool in MiB. Set live.
        type: int
        default: "{{ trivet_sizing.mariadb_buffer_pool_mib }}"
      database_max_connections:
        description: Connections a member takes. Every PHP-FPM child of every node may hold one to the writer. Set live.
        type: int
        default: "{{ trivet_sizing.mariadb_max_connections }}"
      database_applier_threads:
        description: Threads that apply the other members' transactions. Set live.
        type: int
        default: "{{ [4, trivet_sizing.cpus * 2] | max }}"
      database_max_allowed_packet_mib:
        description: Largest packet in MiB. Set live.
        type: int
        default: 64
      database_max_transaction_mib:
        description:
          - Largest transaction in MiB (C(wsrep_max_ws_size)); 0 is no limit. Set live.
          - With any limit MariaDB 10.11 refuses every UPDATE that joins a derived table, a view with GROUP BY, a UNION or a MEMORY table
            (error 4165, MDEV-28750). Magento changes the price of a product by one. C(trivet status) tells of a limit.
          - A huge transaction holds the writes of all back. The agent tells of it by an event that names the connection.
        type: int
        default: 0
      database_sync_commits:
        description:
          - Whether a commit is on the disk before it is acknowledged, in InnoDB's log and in the binary log. Then a power cut of all nodes loses none.
          - True unless your inventory sets O(database_flush_log_at_commit) to V(0) or V(2). Set live.
        type: bool
        default: "{{ hostvars[inventory_hostname].database_flush_log_at_commit | default(1) | int == 1 }}"
      database_slow_statement_seconds:
        description: With C(metrics_enabled), a statement that takes longer is recorded without its values. Set live.
        type: float
        default: 0.25
      database_flush_log_at_commit:
        description:
          - When InnoDB writes its log to disk without O(database_sync_commits). C(2) writes at commit and flushes once a second; C(0) does both once a second.
          - A member that loses power gets its last second back from the others. When all lose it together, acknowledged transactions are lost. Set live.
        type: int
        default: 2
      database_gcache_mib:
        description:
          - Writesets kept for members that were away, in MiB.
          - An absence that fits ends with an incremental transfer (IST), a longer one with a full copy (SST).
        type: int
        default: "{{ trivet_sizing.mariadb_gcache_mib }}"
      database_redo_log_mib:
        description: InnoDB redo log in MiB.
        type: int
        default: 256
      database_keepalive_period:
        description: How often members make sure that the others are there (ISO 8601 duration, 0.1 s at least).
        type: str
        default: PT0.1S
      database_join_retransmit_period:
        description:
          - How often members say again who is in the group while one joins or leaves (ISO 8601 duration, 0.1 s at least).
          - Writes wait meanwhile, and what Galera decides on is what it has heard by the next of these beats.
        type: str
        default: PT0.1S
      database_suspect_timeout:
        description: Silence after which a member is suspected, and removed when all others agree. Writes wait for it (ISO 8601 duration).
        type: str
        default: PT3S
      database_inactive_timeout:
        description: Silence after which a member is removed even when not all agree (ISO 8601 duration).
        type: str
        default: PT10S
      database_binary_log_keep_seconds:
        description: Seconds that binary logs stay on the node. They are written where C(backup_enabled) is true; the store of backups has them longer.
        type: int
        default: 172800
      database_extra_settings:
        description: More settings of the server, by name. They need a restart.
        type: dict
        default: {}
      database_start_timeout_seconds:
        description: How long a start may take, a full state transfer included.
        type: int
        default: 3600
      database_stop_timeout_seconds:
        description: How long a clean stop may take.
        type: int
        default: 900
      database_disable_owner:
        description: Who keeps MariaDB from starting with the machine, for the flag that says so.
        type: str
        default: ansible
      database_disable_expires_seconds:
        description: Seconds after which a MariaDB that was disabled and forgotten is enabled again.
        type: int
        default: 3600
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
