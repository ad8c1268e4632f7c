---
# SPDX-License-Identifier: GPL-3.0-or-later
__database_series: "{{ lookup('trivet.commerce.contract', 'database_series') }}"
# From 12.3 on, the server package has no Galera support.
__database_packages_of_series: "{{ ['mariadb-server-galera'] if __database_series is version('12.3', '>=') else [] }}"
# Empty if MariaDB is not installed.
__database_installed_series: >-
  {{ (ansible_facts['packages'] | default({})).get('mariadb-server', '') | string | regex_findall('^(?:[0-9]+:)?([0-9]+[.][0-9]+)') | join }}
__database_nodes: "{{ groups['trivet_nodes'] }}"
__database_first: "{{ groups['trivet_nodes'] | first }}"
__database_addresses: "{{ groups['trivet_nodes'] | map('extract', hostvars, 'trivet_address') | list }}"
# The agent's flag from tasks/disable.yml. It records who must enable the unit again.
__database_disabled_mark: /var/lib/trivet/disabled-units/mariadb
# Exists from before a start until tasks/finish_start.yml completes.
__database_unfinished: /var/lib/trivet/mariadb.unfinished
# The version of the system tables, written by mariadb-upgrade. State transfers do not copy it.
__database_tables_version: >-
  /var/lib/mysql/{{ 'mysql' if __database_series is version('11.0', '<') else 'mariadb' }}_upgrade_info
__database_marks: /etc/trivet/pending-restart/database /etc/trivet/pending-reload/database
__database_new_cluster_files: "{{ query('trivet.commerce.contract', 'galera_new_cluster_file', 'galera_other_new_cluster_file') | join(' ') }}"
__database_socket: /run/mysqld/mysqld.sock
__database_binary_log: "{{ lookup('trivet.commerce.contract', 'backup_binary_log') }}"
__database_folder: /etc/mysql/mariadb.conf.d
__database_without_vote: "{{ __database_folder }}/92-trivet-without-vote.cnf"
__database_weights_unit: trivet-database-weights.service

# Dynamic system variables, used for both the configuration file and SET GLOBAL.
__database_live: >-
  {{ __database_live_of_all
     | combine({} if __database_series is version('11.2', '<') else __database_live_of_11,
               __database_live_of_metrics if lookup('trivet.commerce.contract', 'metrics_enabled') else {}) }}
__database_live_of_all:
  innodb_buffer_pool_size: "{{ database_buffer_pool_mib | int * 1048576 }}"
  innodb_flush_log_at_trx_commit: "{{ 1 if database_sync_commits | bool else database_flush_log_at_commit | int }}"
  sync_binlog: "{{ database_extra_settings.sync_binlog | default(database_sync_commits | bool) | int }}"
  max_allowed_packet: "{{ database_max_allowed_packet_mib | int * 1048576 }}"
  max_connections: "{{ database_max_connections | int }}"
  # With binary logging, creating a trigger needs SUPER, which protects nothing with row-based logs. Without this setting,
  # Magento's indexer triggers fail (error 1419) and its installer does not report it.
  log_bin_trust_function_creators: "ON"
  # 2147483647, the maximum, is no limit; see database_max_transaction_mib.
  wsrep_max_ws_size: "{{ 2147483647 if database_max_transaction_mib | int == 0 else database_max_transaction_mib | int * 1048576 }}"
  wsrep_slave_threads: "{{ database_applier_threads | int }}"
__database_slow_log: "{{ lookup('trivet.commerce.contract', 'metrics_slow_log') }}"
__database_live_of_metrics:
  slow_query_log_file: "'{{ __database_slow_log }}'"
  long_query_time: "{{ database_slow_statement_seconds | float }}"
  log_slow_verbosity: "'query_plan'"
  slow_query_log: "ON"
# MariaDB 10.11 does not support these.
__database_live_of_11:
  # The collation of a table that specifies only a character set. The default differs from 10.11: new tables could not be joined
  # with old ones, and a mixed-version cluster would create different tables from one statement. Empty keeps 10.11's behaviour.
  character_set_collations: "'{{ database_extra_settings.character_set_collations | default('') }}'"

__database_provider_options:
  base_host: "{{ trivet_address }}"
  gmcast.listen_addr: "tcp://{{ trivet_address }}:{{ lookup('trivet.commerce.contract', 'galera_replication_port') }}"
  ist.recv_addr: "{{ trivet_address }}:{{ lookup('trivet.commerce.contract', 'galera_ist_port') }}"
  gcache.size: "{{ database_gcache_mib }}M"
  gcache.recover: "yes"
  pc.recovery: "yes"
  evs.keepalive_period: "{{ database_keepalive_period }}"
  evs.inactive_check_period: "{{ database_keepalive_period }}"
  evs.join_retrans_period: "{{ database_join_retransmit_period }}"
  evs.suspect_timeout: "{{ database_suspect_timeout }}"
  evs.inactive_timeout: "{{ database_inactive_timeout }}"

# Applies the settings to the running server. If it is still starting or joining, exit code 75 defers them to the next run.
__database_live_script: |
  if ! systemctl is-active --quiet mariadb; then exit 0; fi
  mariadb --socket {{ __database_socket }} --execute "SELECT 1" >/dev/null 2>&1 || exit 75
  mariadb --socket {{ __database_socket }} <<'END'
  {% for name, value in __database_live.items() %}
  SET GLOBAL {{ name }} = {{ value }};
  {% endfor %}
  INSTALL PLUGIN IF NOT EXISTS metadata_lock_info SONAME 'metadata_lock_info';
  END

# Clients come through HAProxy on any node or web node, or from this node itself.
__database_web_addresses: >-
  {{ groups['trivet_web'] | default([]) | difference(groups['trivet_web_leaving'] | default([])) | sort
     | map('extract', hostvars, 'trivet_address') | list }}
__database_client_hosts: "{{ ['localhost', '127.0.0.1'] + __database_addresses + __database_web_addresses }}"
__database_accounts:
  # For state transfers: the system user mysql, with socket authentication.
  - {user: mysql, hosts: [localhost], privileges: [BINLOG MONITOR, LOCK TABLES, PROCESS, RELOAD]}
  # For HAProxy's health checks, which cannot send a password. It has no privileges.
  - {user: trivet_check, hosts: "{{ __database_client_hosts }}", password: "", privileges: []}
