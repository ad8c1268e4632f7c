---
# SPDX-License-Identifier: GPL-3.0-or-later
__haproxy_certificate_file: "{{ lookup('trivet.commerce.contract', 'haproxy_certificate_file') }}"
__haproxy_edge_list: /etc/haproxy/edge.list

# Prints the certificate and key if they are still usable. A self-signed certificate that expires soon is not usable. The
# operator must renew any other certificate.
__haproxy_print_certificate: |
  file={{ __haproxy_certificate_file }}
  test -e $file || exit 0
  if test "$(openssl x509 -in $file -noout -issuer_hash)" = "$(openssl x509 -in $file -noout -subject_hash)"; then
    openssl x509 -in $file -noout -checkend {{ haproxy_certificate_renewal_days | int * 86400 }} >/dev/null || exit 0
  fi
  base64 --wrap=0 $file

# The certificate from another node, if any. Otherwise the nodes outside the play, as in a rollout, get the new one.
__haproxy_found_certificate: >-
  {{ __haproxy_certificates.results | map(attribute='stdout', default='') | select | first | default('') | b64decode }}
__haproxy_left_out: "{{ [] if __haproxy_found_certificate else groups['trivet_nodes'] | difference(ansible_play_hosts_all) }}"

__haproxy_path_pattern: '/[A-Za-z0-9_./%~-]*\Z'
__haproxy_header_pattern: '[A-Za-z][A-Za-z0-9-]*\Z'
__haproxy_secret_pattern: '[!-~][ -~]{14,}[!-~]\Z'
__haproxy_checks:
  - passes: "{{ haproxy_cache_bypass_paths is not string and haproxy_cache_bypass_paths | reject('match', __haproxy_path_pattern) | list == [] }}"
    message: haproxy_cache_bypass_paths must be a list of paths such as /files/ (letters, digits and _ . / % ~ -)
  - passes: "{{ haproxy_cdn_networks | trivet.commerce.no_networks + haproxy_cdn_direct_networks | trivet.commerce.no_networks == [] }}"
    message: haproxy_cdn_networks and haproxy_cdn_direct_networks must be lists of addresses or networks such as 198.51.100.0/24
  - passes: "{{ haproxy_cdn_networks | length > 0 or not (haproxy_cdn_only | bool or haproxy_cdn_secrets) }}"
    message: haproxy_cdn_only and haproxy_cdn_secrets need haproxy_cdn_networks
  - passes: "{{ [haproxy_cdn_client_header, haproxy_cdn_protocol_header or 'none'] | reject('match', __haproxy_header_pattern) | list == [] }}"
    message: haproxy_cdn_client_header and haproxy_cdn_protocol_header must be header names
  - passes: "{{ haproxy_cdn_secrets | reject('match', __haproxy_secret_pattern) | list == [] }}"
    message: haproxy_cdn_secrets must be a list of secrets with at least 16 ASCII characters each
  - passes: "{{ not haproxy_site_password or (8 <= haproxy_site_password | string | length <= 200 and (haproxy_site_password | string).isprintable()) }}"
    message: haproxy_site_password must have 8 to 200 printable characters
  - passes: "{{ lookup('trivet.commerce.contract', 'cache_enabled') or not lookup('trivet.commerce.contract', 'edge_enabled') }}"
    message: edge_enabled needs cache_enabled
__haproxy_complaints: "{{ __haproxy_checks | rejectattr('passes') | map(attribute='message') | list }}"
__haproxy_wait_idle: /usr/local/lib/trivet/haproxy-wait-idle
