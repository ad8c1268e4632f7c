---
# SPDX-License-Identifier: GPL-3.0-or-later
nginx_packages: [nginx]
nginx_port: "{{ lookup('trivet.commerce.contract', 'nginx_port') }}"
nginx_worker_connections: 2048
nginx_client_max_body: "{{ lookup('trivet.commerce.contract', 'trivet_http_max_body_mib') }}m"
nginx_cache_mib: 512
nginx_fastcgi_read_timeout_seconds: "{{ query('trivet.commerce.contract', 'trivet_http_timeout_seconds', 'trivet_http_admin_timeout_seconds') | max }}"
nginx_worker_shutdown_timeout_seconds: 60
nginx_stop_timeout_seconds: 60
