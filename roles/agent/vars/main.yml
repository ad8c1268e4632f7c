---
# SPDX-License-Identifier: GPL-3.0-or-later
# Web nodes run no healer: they belong to no cluster and cannot tell whether a rollout is running.
__agent_heals: "{{ agent_heal | bool and inventory_hostname in groups['trivet_nodes'] }}"

__agent_files:
  - content_base64: "{{ lookup('trivet.commerce.agent_zipapp') }}"
    dest: /usr/local/lib/trivet/agent.pyz
    validate: python3 -I -S %s --help
  - {src: trivet-agent.j2, dest: /usr/local/bin/trivet-agent, mode: "0755", validate: sh -n %s}
  - {src: node.json.j2, dest: /etc/trivet/node.json, mode: "0600", validate: python3 -m json.tool %s /dev/null}
  - {src: tmpfiles.conf.j2, dest: /etc/tmpfiles.d/trivet-agent.conf}
  - {src: trivet-agent.service.j2, dest: /etc/systemd/system/trivet-agent.service}
  - {src: trivet-flags-expire.service.j2, dest: /etc/systemd/system/trivet-flags-expire.service}
  - {src: trivet-flags-expire.timer.j2, dest: /etc/systemd/system/trivet-flags-expire.timer}
  - {src: trivet-integrity.service.j2, dest: /etc/systemd/system/trivet-integrity.service}
  - {src: trivet-integrity.timer.j2, dest: /etc/systemd/system/trivet-integrity.timer}
  - {src: heal.json.j2, dest: /etc/trivet/heal.json, mode: "0600", validate: python3 -m json.tool %s /dev/null}
  - {src: trivet-heal.service.j2, dest: /etc/systemd/system/trivet-heal.service}

# A read-only login. Its shell runs only trivet-agent, and sudo restricts the arguments.
__agent_observer_home: /var/lib/trivet/observer
# The queries of `trivet status` and `trivet activity events`.
__agent_observer_questions: [collect, collect --cached, collect --without-heal, events --since *, journal list, journal read *]
__agent_observer_files:
  - {src: observer.sh.j2, dest: /usr/local/lib/trivet/observer, mode: "0755"}
  - {src: observer.sudoers.j2, dest: /etc/sudoers.d/trivet-observer, mode: "0440", validate: visudo --check --quiet --file=%s}
  - content: "u trivet-observer - \"May only ask the agent\" {{ __agent_observer_home }} /usr/local/lib/trivet/observer\n"
    dest: /etc/sysusers.d/trivet-observer.conf
  - content: "{{ agent_observer_keys | map('regex_replace', '^', 'restrict ') | join('\n') }}\n"
    dest: "{{ __agent_observer_home }}/.ssh/authorized_keys"

# The variables whose defaults follow the node's size, and the PHP settings that replace two of them.
__agent_sized_variables:
  [cache_memory_mib, database_applier_threads, database_buffer_pool_mib, database_gcache_mib, database_max_connections, haproxy_maxconn,
   haproxy_threads, haproxy_web_server_maxconn, php_fpm_max_children, php_fpm_opcache_mib, php_fpm_opcache_strings_mib,
   rabbitmq_memory_limit_mib, rabbitmq_wal_max_mib, redis_cache_maxmemory_mib, redis_session_maxmemory_mib, search_cpus, search_heap_mib]
__agent_sized_php_settings:
  opcache.memory_consumption: php_fpm_opcache_mib
  opcache.interned_strings_buffer: php_fpm_opcache_strings_mib
