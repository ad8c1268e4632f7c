---
# SPDX-License-Identifier: GPL-3.0-or-later
edge_enabled: "{{ lookup('trivet.commerce.contract', 'edge_enabled') }}"
edge_packages: [haproxy, openssl, python3, varnish, varnish-modules]
edge_names: []
edge_address: ""
edge_origin_addresses: "{{ trivet_gateway_addresses | default([]) + trivet_balancer_addresses | default([]) }}"
edge_memory_mib: "{{ ansible_facts['memtotal_mb'] | default(512) * 2 // 5 }}"
edge_file_paths: [/static/, /media/]
edge_file_seconds: 3600
