---
# As different from the defaults as users make it: every port moved, the other search engine, static PHP, smaller and safer databases.
base_debian_release: bookworm
search_engine: elasticsearch
# Every setting of the services' contracts, but the versions: one of each is packaged.
trivet_http_max_body_mib: 32
trivet_http_timeout_seconds: 90
trivet_http_admin_timeout_seconds: 900
nginx_port: 8181
database_port: 3407
redis_cache_port: 7380
redis_session_port: 7390
redis_sentinel_port: 27379
search_http_port: 9210
search_transport_port: 9310
rabbitmq_enabled: true
mesh_enabled: true
metrics_enabled: true
rabbitmq_port: 5772
rabbitmq_virtual_host: orders
rabbitmq_user: clerk
files_volume: pool
files_mount: /data/pool
files_brick: /data/bricks/pool/copy
search_extra_settings:
  indices.query.bool.max_clause_count: 10240
haproxy_redirect_to_https: true
haproxy_certificate_renewal_days: 45
database_buffer_pool_mib: 192
database_flush_log_at_commit: 1
database_extra_settings:
  innodb_print_all_deadlocks: "ON"
redis_cache_maxmemory_mib: 70
redis_cache_policy: volatile-lfu
redis_session_maxmemory_mib: 72
php_fpm_process_manager: static
php_fpm_max_children: 3
php_fpm_memory_limit: 192M
php_fpm_ini:
  expose_php: "Off"
nginx_client_max_body: 16m
files_negative_timeout_seconds: 1
base_journal_max_mib: 64
gateway_advert_interval_seconds: 0.8
trivet_noindex: true
