---
# SPDX-License-Identifier: GPL-3.0-or-later
# A reproducible archive of the code, in base64.
__store_archive: >-
  {{ lookup('ansible.builtin.pipe', "tar --create --gzip --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner"
     ~ " --mode=u=rwX,go=rX --exclude=./tests --exclude=./application.yml --directory=" ~ (store_source | quote) ~ " . | base64 --wrap=0") }}
__store_archive_path: /var/lib/trivet/store.tar.gz
# Writes a pending-reload marker, as trivet.commerce.files does, before a script changes the code.
__store_mark: |
  mkdir -p /etc/trivet/pending-reload
  printf '{"service": "php-fpm", "since": %s, "reason": "new code or settings of the shop"}' "$(date +%s.%N)" >/etc/trivet/pending-reload/.php-fpm
  mv /etc/trivet/pending-reload/.php-fpm /etc/trivet/pending-reload/php-fpm
__store_nodes: "{{ groups['trivet_nodes'] | length }}"
__store_install: ["{{ trivet_application.home }}/bin/store", "setup:install", --nodes, "{{ __store_nodes }}"]

__store_contract: "{{ lookup('trivet.commerce.contract') }}"
__store_backends: "{{ __store_contract.backends }}"
# The engine's name in Magento's configuration.
__store_search_engine: >-
  {{ __store_contract.search_engine
     ~ ('' if __store_contract.search_engine == 'opensearch' else __store_contract.search_version.split('.') | first) }}

# The local HAProxy routes to the active servers.
__store_local: 127.0.0.1
# The input of bin/store setup:install.
__store_settings:
  base_url: "{{ store_base_url }}"
  crypt_key: "{{ trivet_secrets.store_crypt_key }}"
  log_directory: "{{ trivet_application.log_directory }}"
  database:
    host: "{{ __store_local }}"
    port: "{{ __store_backends.db_writer.local }}"
    local_port: "{{ __store_contract.database_port }}"
    name: "{{ store_database_name }}"
    user: "{{ store_database_user }}"
    password: "{{ trivet_secrets.store_database_password }}"
  cache:
    host: "{{ __store_local }}"
    port: "{{ __store_backends.redis_cache_primary.local }}"
    replica_port: "{{ __store_backends.redis_cache_replica.local }}"
    password: "{{ trivet_secrets.redis_password }}"
  session:
    host: "{{ __store_local }}"
    port: "{{ __store_backends.redis_session_primary.local }}"
    password: "{{ trivet_secrets.redis_password }}"
  search:
    engine: "{{ __store_search_engine }}"
    host: "{{ __store_local }}"
    port: "{{ __store_backends.search.local }}"
    index_prefix: "{{ store_search_index_prefix }}"
