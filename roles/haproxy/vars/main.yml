---
# SPDX-License-Identifier: GPL-3.0-or-later
__haproxy_certificate_file: "{{ lookup('trivet.commerce.contract', 'haproxy_certificate_file') }}"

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
