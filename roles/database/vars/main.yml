---
# SPDX-License-Identifier: GPL-3.0-or-later
__database_series: "{{ lookup('trivet.commerce.contract', 'database_series') }}"
# From 12.3 on, the server package has no Galera support.
__database_packages_of_series: "{{ ['mariadb-server-galera'] if __database_series is version('12.3', '>=') else [] }}"
# Empty if there is none.
__database_installed_series: >-
  {{ (ansible_facts['packages'] | default({})).get('mariadb-server', '') | string | regex_findall('^(?:[0-9]+:)?([0-9]+[.][0-9]+)') | join }}
__database_nodes: "{{ groups['trivet_nodes'] }}"
__database_first: "{{ groups['trivet_nodes'] | first }}"
__database_addresses: "{{ groups['trivet_nodes'] | map('extract', hostvars, 'trivet_address') | list }}"
# The agent's mark of tasks/disable.yml: to be enabled again, by whom it says.
__database_disabled_mark: /var/lib/trivet/disabled-units/mariadb
# There from before a start until tasks/finish_start.yml is through.
__database_unfinished: /var/lib/trivet/mariadb.unfinished
# Which version the system tables have, as mariadb-upgrade writes it. No state transfer brings it along.
__database_tables_version: >-
  /var/lib/mysql/{{ 'mysql' if __database_series is version('11.0', '<') else 'mariadb' }}_upgrade_info
__database_marks: /etc/trivet/pending-restart/database /etc/trivet/pending-reload/database
__database_new_cluster_files: "{{ query('trivet.commerce.contract', 'galera_new_cluster_file', 'galera_other_new_cluster_file') | join(' ') }}"
__database_socket: /run/mysqld/mysqld.sock
__database_binary_log: "{{ lookup('trivet.commerce.contract', 'backup_binary_log') }}"
__database_folder: /etc/mysql/mariadb.conf.d

# System variables that a running server takes over: one list for the file and for SET GLOBAL.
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
  # Binary logging asks for the privilege SUPER to create a trigger; with rows logged and not statements it protects nothing. Magento's
  # indexers go without their triggers otherwise (error 1419), and its installation says nothing.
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
# MariaDB 10.11 does not know these.
__database_live_of_11:
  # The collation of a table that names only its character set. By default it is another one than in 10.11: new tables could not be joined with
  # old ones, and members of both versions would make different tables of one statement. Empty, it is what 10.11 takes.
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

# Given to the running server; one that joins, or is just starting, takes them at the next run (75: not now).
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
  # For state transfers: the system user mysql, by its socket.
  - {user: mysql, hosts: [localhost], privileges: [BINLOG MONITOR, LOCK TABLES, PROCESS, RELOAD]}
  # For the checks of the proxies, which cannot give a password: it may do nothing.
  - {user: trivet_check, hosts: "{{ __database_client_hosts }}", password: "", privileges: []}
