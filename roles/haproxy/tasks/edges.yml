---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the certificate for mutual TLS between nodes and edges
  trivet.commerce.files:
    files:
      - content: "{{ trivet_secrets.edge_secret | trivet.commerce.edge_link }}"
        dest: "{{ lookup('trivet.commerce.contract', 'edge_link_file') }}"
        mode: "0600"
      - {src: edge.list.j2, dest: "{{ __haproxy_edge_list }}"}
    pending: [{reload: haproxy}]
  no_log: true
  register: __haproxy_link
