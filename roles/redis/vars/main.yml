---
# SPDX-License-Identifier: GPL-3.0-or-later
__redis_nodes: "{{ groups['trivet_nodes'] }}"
__redis_addresses: "{{ groups['trivet_nodes'] | map('extract', hostvars, 'trivet_address') | list }}"
__redis_peers: "{{ __redis_addresses | reject('eq', trivet_address) | list }}"
__redis_first_address: "{{ __redis_addresses | first }}"
__redis_quorum: "{{ (__redis_nodes | length) // 2 + 1 }}"
__redis_helper: /usr/local/lib/trivet/redis-node
__redis_pending: /etc/trivet/pending-restart
# Packaged units that would start alongside Trivet's. redis-sentinel is omitted because Trivet's unit has the same name.
__redis_foreign_units: "{{ ['redis-server'] if redis_engine == 'redis' else [redis_engine ~ '-server', redis_engine ~ '-sentinel'] }}"
__redis_masks: >-
  {{ __redis_foreign_units | map('regex_replace', '^(.*)$', '/etc/systemd/system/\1.service')
     | map('community.general.dict_kv', 'path') | map('combine', {'target': '/dev/null'}) | list }}
__redis_left_by_packages: >-
  {{ ['/etc/systemd/system/' ~ redis_engine ~ '.service', '/etc/systemd/system/redis-sentinel.service.d/trivet.conf']
     + __redis_foreign_units | map('regex_replace', '^(.*)$', '/etc/systemd/system/multi-user.target.wants/\1.service') | list }}
__redis_units: [redis-cache, redis-session, redis-sentinel]
__redis_ports:
  cache: "{{ redis_cache_port | int }}"
  session: "{{ redis_session_port | int }}"

# Prefer promoting a replica on an older Debian, because an older server cannot replicate from a newer primary.
__redis_priority: "{{ lookup('trivet.commerce.contract', 'debian_version') | int * 10 }}"
# Dynamic settings, used for both the configuration file and CONFIG SET.
__redis_live:
  cache:
    maxmemory: "{{ redis_cache_maxmemory_mib | int * 1048576 }}"
    maxmemory-policy: "{{ redis_cache_policy }}"
    repl-backlog-size: "{{ redis_backlog_mib | int * 1048576 }}"
    min-replicas-to-write: 0
    replica-priority: "{{ __redis_priority }}"
  session:
    maxmemory: "{{ redis_session_maxmemory_mib | int * 1048576 }}"
    # A session is never evicted: a full instance refuses new ones instead of logging customers out.
    maxmemory-policy: noeviction
    repl-backlog-size: "{{ redis_backlog_mib | int * 1048576 }}"
    min-replicas-to-write: "{{ (__redis_nodes | length > 1) | ternary(redis_session_min_replicas | int, 0) }}"
    replica-priority: "{{ __redis_priority }}"
__redis_sentinel_live:
  down-after-milliseconds: "{{ redis_sentinel_down_after_ms | int }}"
  failover-timeout: "{{ redis_sentinel_failover_timeout_ms | int }}"
  parallel-syncs: 1
  quorum: "{{ __redis_quorum | int }}"

__redis_helper_text: "{{ lookup('ansible.builtin.file', 'redis-node', rstrip=false) }}"
