---
# SPDX-License-Identifier: GPL-3.0-or-later
__edge_contract: "{{ lookup('trivet.commerce.contract') }}"
__edge_link: "{{ trivet_secrets.edge_secret | trivet.commerce.edge_link }}"
# The haproxy role's defaults, for settings that the inventory does not override.
__edge_haproxy: "{{ lookup('ansible.builtin.file', role_path ~ '/../haproxy/defaults/main.yml') | from_yaml }}"
# Varnish on Debian 12 buffers whole downloads, and media may include videos.
__edge_kept_paths: "{{ edge_file_paths | difference([] if __edge_contract.debian_version | int > 12 else ['/media/']) }}"
__edge_bypass_paths: "{{ haproxy_cache_bypass_paths | default(__edge_haproxy.haproxy_cache_bypass_paths) | reject('in', __edge_kept_paths) | list }}"
__edge_seconds: "{{ haproxy_request_timeout_seconds | default(__edge_contract.trivet_http_timeout_seconds) | int }}"
__edge_maxconn: "{{ 2000 * ansible_facts['processor_nproc'] }}"

__edge_path_pattern: '/[A-Za-z0-9_./%~-]*\Z'
__edge_checks:
  - passes: "{{ edge_enabled | bool and lookup('trivet.commerce.contract', 'cache_enabled') }}"
    message: set edge_enabled and cache_enabled to true, in group_vars/all/
  - passes: >-
      {{ edge_origin_addresses is not string and edge_origin_addresses | length > 0
         and edge_origin_addresses | trivet.commerce.no_networks == [] and edge_origin_addresses | select('search', '[/:]') | list == [] }}
    message: edge_origin_addresses must be a list of IPv4 addresses
  - passes: "{{ edge_file_paths is not string and edge_file_paths | reject('match', __edge_path_pattern) | list == [] and edge_file_seconds | int > 0 }}"
    message: edge_file_paths must be a list of paths such as /files/ (letters, digits and _ . / % ~ -), and edge_file_seconds greater than 0
  - passes: "{{ not edge_names or lookup('trivet.commerce.contract', 'dns_enabled') }}"
    message: edge_names needs dns_enabled (docs/how-to/dns.md)
__edge_complaints: "{{ __edge_checks | rejectattr('passes') | map(attribute='message') | list }}"
