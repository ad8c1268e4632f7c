---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: The settings of HAProxy fit together
  ansible.builtin.assert:
    that:
      - haproxy_certificate == '' or ('-----BEGIN CERTIFICATE-----' in haproxy_certificate and 'PRIVATE KEY-----' in haproxy_certificate)
      - haproxy_redis_password | length > 0
      - haproxy_maxconn | int >= haproxy_web_server_maxconn | int
      - 2 <= haproxy_silent_node_seconds | int <= 120
    fail_msg: >-
      haproxy_certificate must hold a certificate and its private key, Redis needs a password,
      haproxy_maxconn may not be smaller than haproxy_web_server_maxconn, and haproxy_silent_node_seconds is from 2 to 120
    quiet: true

- name: Check what HAProxy is told of the page cache and of a CDN
  ansible.builtin.assert:
    that: __haproxy_complaints == []
    fail_msg: "{{ __haproxy_complaints | join('; ') }}"
    quiet: true
