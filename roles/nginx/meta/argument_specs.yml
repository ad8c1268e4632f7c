---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Run nginx in front of the node's PHP-FPM
    description:
      - Serves the application described by C(trivet_application).
    options: &options
      nginx_packages:
        description: Packages to install.
        type: list
        elements: str
        default: [nginx]
      nginx_port:
        description: Port on the node's address and on 127.0.0.1.
        type: int
        default: 8080
      nginx_worker_connections:
        description: Connection limit per worker.
        type: int
        default: 2048
      nginx_client_max_body:
        description: Maximum request body. Prefer C(trivet_http_max_body_mib), which also sets PHP's.
        type: str
        default: "{{ lookup('trivet.commerce.contract', 'trivet_http_max_body_mib') }}m"
      nginx_cache_mib:
        description: Disk limit in MiB for routes with C(cache).
        type: int
        default: 512
      nginx_fastcgi_read_timeout_seconds:
        description: PHP read timeout in seconds. Prefer C(trivet_http_admin_timeout_seconds).
        type: int
        default: "{{ query('trivet.commerce.contract', 'trivet_http_timeout_seconds', 'trivet_http_admin_timeout_seconds') | max }}"
      nginx_worker_shutdown_timeout_seconds:
        description: Seconds for old workers to finish requests after a reload.
        type: int
        default: 60
      nginx_stop_timeout_seconds:
        description: Seconds that a stop waits for running requests.
        type: int
        default: 60
  validate:
    short_description: Validate the role's variables without changing anything
    options: *options
