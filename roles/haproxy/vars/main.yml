---
# SPDX-License-Identifier: GPL-3.0-or-later
__haproxy_certificate_file: "{{ lookup('trivet.commerce.contract', 'haproxy_certificate_file') }}"
__haproxy_edge_list: /etc/haproxy/edge.list

# Prints the certificate, with its key, where there is one to go on with. One that somebody has put there is theirs to
# renew; a self-signed one, whose issuer is itself, is not gone on with when it ends soon.
__haproxy_print_certificate: |
  file={{ __haproxy_certificate_file }}
  test -e $file || exit 0
  if test "$(openssl x509 -in $file -noout -issuer_hash)" = "$(openssl x509 -in $file -noout -subject_hash)"; then
    openssl x509 -in $file -noout -checkend {{ haproxy_certificate_renewal_days | int * 86400 }} >/dev/null || exit 0
  fi
  base64 --wrap=0 $file

# What another node has, and the nodes that get a new one from this one: those that the play leaves out, as in a rotation.
__haproxy_found_certificate: >-
  {{ __haproxy_certificates.results | map(attribute='stdout', default='') | select | first | default('') | b64decode }}
__haproxy_left_out: "{{ [] if __haproxy_found_certificate else groups['trivet_nodes'] | difference(ansible_play_hosts_all) }}"

__haproxy_path_pattern: '/[A-Za-z0-9_./%~-]*\Z'
__haproxy_header_pattern: '[A-Za-z][A-Za-z0-9-]*\Z'
__haproxy_secret_pattern: '[!-~][ -~]{14,}[!-~]\Z'
__haproxy_checks:
  - passes: "{{ haproxy_cache_bypass_paths is not string and haproxy_cache_bypass_paths | reject('match', __haproxy_path_pattern) | list == [] }}"
    message: haproxy_cache_bypass_paths takes a list of paths such as /files/, of letters, digits and _ . / % ~ -
  - passes: "{{ haproxy_cdn_networks | trivet.commerce.no_networks + haproxy_cdn_direct_networks | trivet.commerce.no_networks == [] }}"
    message: haproxy_cdn_networks and haproxy_cdn_direct_networks take lists of addresses and networks such as 198.51.100.0/24
  - passes: "{{ haproxy_cdn_networks | length > 0 or not (haproxy_cdn_only | bool or haproxy_cdn_secrets) }}"
    message: haproxy_cdn_only and haproxy_cdn_secrets need haproxy_cdn_networks
  - passes: "{{ [haproxy_cdn_client_header, haproxy_cdn_protocol_header or 'none'] | reject('match', __haproxy_header_pattern) | list == [] }}"
    message: haproxy_cdn_client_header and haproxy_cdn_protocol_header take the name of a header
  - passes: "{{ haproxy_cdn_secrets | reject('match', __haproxy_secret_pattern) | list == [] }}"
    message: haproxy_cdn_secrets takes a list of secrets, each of 16 or more characters of ASCII
  - passes: "{{ lookup('trivet.commerce.contract', 'cache_enabled') or not lookup('trivet.commerce.contract', 'edge_enabled') }}"
    message: edge_enabled needs cache_enabled
__haproxy_complaints: "{{ __haproxy_checks | rejectattr('passes') | map(attribute='message') | list }}"
__haproxy_wait_idle: /usr/local/lib/trivet/haproxy-wait-idle
