---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: nginx in front of the PHP-FPM pool of the same node
    description:
      - What it serves says C(trivet_application).
      - It listens on the node's address and locally, for HAProxy and for collectors.
    options: &options
      nginx_packages:
        description: Packages of the role.
        type: list
        elements: str
        default: [nginx]
      nginx_port:
        description: Port on the node's address and on 127.0.0.1.
        type: int
        default: 8080
      nginx_worker_connections:
        description: Most connections of a worker process.
        type: int
        default: 2048
      nginx_client_max_body:
        description: Largest request body. Prefer C(trivet_http_max_body_mib), which PHP follows too.
        type: str
        default: "{{ lookup('trivet.commerce.contract', 'trivet_http_max_body_mib') }}m"
      nginx_cache_mib:
        description: Disk for what C(cache) of a project's routes has nginx keep.
        type: int
        default: 512
      nginx_fastcgi_read_timeout_seconds:
        description: How long PHP may send nothing. Prefer C(trivet_http_admin_timeout_seconds).
        type: int
        default: "{{ query('trivet.commerce.contract', 'trivet_http_timeout_seconds', 'trivet_http_admin_timeout_seconds') | max }}"
      nginx_worker_shutdown_timeout_seconds:
        description: How long old workers finish their requests after a reload.
        type: int
        default: 60
      nginx_stop_timeout_seconds:
        description: How long a stop waits for requests in flight.
        type: int
        default: 60
  validate:
    short_description: The input of the role, checked before anything is touched
    options: *options
