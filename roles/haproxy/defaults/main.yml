---
# SPDX-License-Identifier: GPL-3.0-or-later
haproxy_packages:
  - haproxy
  - openssl
haproxy_redis_password: "{{ trivet_secrets.redis_password }}"

haproxy_certificate: ""
haproxy_certificate_days: 825
haproxy_certificate_renewal_days: "{{ lookup('trivet.commerce.contract', 'haproxy_certificate_renewal_days') }}"
haproxy_redirect_to_https: "{{ haproxy_certificate | length > 0 }}"
haproxy_hsts_seconds: "{{ 31536000 if haproxy_certificate else 0 }}"
haproxy_compress_for_other_sites: false
haproxy_site_password: ""
haproxy_cache_bypass_paths: [/static/, /media/, /rest/, /soap/, /downloadable/download/]

haproxy_cdn_networks: []
haproxy_cdn_secrets: []
haproxy_cdn_client_header: X-Forwarded-For
haproxy_cdn_protocol_header: ""
haproxy_cdn_only: false
haproxy_cdn_direct_networks: []

haproxy_maxconn: "{{ trivet_sizing.haproxy_maxconn }}"
haproxy_threads: "{{ trivet_sizing.cpus }}"
haproxy_web_server_maxconn: "{{ [64, trivet_sizing.php_fpm_max_children * 4] | max }}"
# nginx returns 502 when PHP-FPM is down. A 503 comes from the shop itself and would be the same on every node.
haproxy_web_retry_on: conn-failure empty-response 502
haproxy_health_check_timeout_seconds: 15
haproxy_health_check_interval_seconds: 1
haproxy_request_timeout_seconds: "{{ lookup('trivet.commerce.contract', 'trivet_http_timeout_seconds') }}"
haproxy_silent_node_seconds: 3
haproxy_queue_timeout_seconds: 20
haproxy_keep_alive_timeout_seconds: 30
haproxy_tcp_timeout_seconds: 28800
haproxy_tcp_fin_timeout_seconds: 5
haproxy_hard_stop_after_seconds: 45
haproxy_reload_grace_seconds: 86400

haproxy_redis_primary_needs_replica: "{{ groups['trivet_nodes'] | length > 1 }}"
