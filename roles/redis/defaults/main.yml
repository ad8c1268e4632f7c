---
# SPDX-License-Identifier: GPL-3.0-or-later
redis_engine: "{{ lookup('trivet.commerce.contract', 'redis_engine') }}"
redis_packages: "{{ ['server', 'sentinel', 'tools'] | map('regex_replace', '^', redis_engine ~ '-') | list }}"
redis_cache_port: "{{ lookup('trivet.commerce.contract', 'redis_cache_port') }}"
redis_session_port: "{{ lookup('trivet.commerce.contract', 'redis_session_port') }}"
redis_sentinel_port: "{{ lookup('trivet.commerce.contract', 'redis_sentinel_port') }}"

# Changes are applied live with CONFIG SET and SENTINEL SET.
redis_cache_maxmemory_mib: "{{ trivet_sizing.redis_cache_maxmemory_mib }}"
redis_cache_policy: allkeys-lru
redis_session_maxmemory_mib: "{{ trivet_sizing.redis_session_maxmemory_mib }}"
redis_session_min_replicas: 0
redis_backlog_mib: 32
redis_sentinel_down_after_ms: 2000
redis_sentinel_failover_timeout_ms: 15000

# Changes take effect at the next rollout.
redis_databases: 16
redis_extra_settings: {}

redis_role_wait_seconds: 10
redis_stop_primary: false
redis_start_timeout_seconds: 120
