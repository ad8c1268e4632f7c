---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run Redis or Valkey with Sentinel for cache and sessions
    description:
      - Each node runs a C(cache) instance (evicts, not persisted), a C(session) instance (never evicts, append-only file) and a Sentinel.
      - The first node starts as primary; Sentinel decides from then on. Both engines use the same units, directories and ports.
    options: &options
      redis_engine:
        description: Engine. Debian 12 has only V(redis), its default.
        type: str
        choices: [redis, valkey]
        default: valkey
      redis_packages:
        description: Packages to install.
        type: list
        elements: str
        default: "{{ ['server', 'sentinel', 'tools'] | map('regex_replace', '^', redis_engine ~ '-') | list }}"
      redis_cache_port:
        description: Cache instance port.
        type: int
        default: 6380
      redis_session_port:
        description: Session instance port.
        type: int
        default: 6390
      redis_sentinel_port:
        description: Sentinel port.
        type: int
        default: 26379
      redis_cache_maxmemory_mib:
        description: Cache memory limit in MiB. Applied live.
        type: int
        default: "{{ trivet_sizing.redis_cache_maxmemory_mib }}"
      redis_cache_policy:
        description: Cache eviction policy. Applied live.
        type: str
        default: allkeys-lru
      redis_session_maxmemory_mib:
        description: Session memory limit in MiB, above which new sessions are refused. Applied live.
        type: int
        default: "{{ trivet_sizing.redis_session_maxmemory_mib }}"
      redis_session_min_replicas:
        description: Replicas required for session writes, 0 or 1. 1 stops an isolated primary, but causes errors at every failover. Applied live.
        type: int
        default: 0
      redis_backlog_mib:
        description: Replication backlog in MiB. A replica that missed more needs a full resync. Applied live.
        type: int
        default: 32
      redis_sentinel_down_after_ms:
        description: Milliseconds until Sentinel marks an unresponsive instance down. Applied live.
        type: int
        default: 2000
      redis_sentinel_failover_timeout_ms:
        description: Failover timeout in milliseconds. Applied live.
        type: int
        default: 15000
      redis_databases:
        description: Databases per instance.
        type: int
        default: 16
      redis_extra_settings:
        description: Extra settings for both instances. Changes need a restart.
        type: dict
        default: {}
      redis_role_wait_seconds:
        description: Seconds that a restarting primary waits for a running failover.
        type: int
        default: 10
      redis_stop_primary:
        description: Stop an instance even if it is the primary.
        type: bool
        default: false
      redis_start_timeout_seconds:
        description: Seconds to wait for replicas to sync and Sentinels to agree.
        type: int
        default: 120
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
