---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the HAProxy certificate, password and limits
  ansible.builtin.assert:
    that:
      - haproxy_certificate == '' or ('-----BEGIN CERTIFICATE-----' in haproxy_certificate and 'PRIVATE KEY-----' in haproxy_certificate)
      - haproxy_redis_password | length > 0
      - haproxy_maxconn | int >= haproxy_web_server_maxconn | int
      - 2 <= haproxy_silent_node_seconds | int <= 120
    fail_msg: >-
      haproxy_certificate must contain a certificate and its private key, haproxy_redis_password must be set,
      haproxy_maxconn must be at least haproxy_web_server_maxconn, and haproxy_silent_node_seconds must be between 2 and 120
    quiet: true

- name: Validate HAProxy's page cache, CDN and site password settings
  ansible.builtin.assert:
    that: __haproxy_complaints == []
    fail_msg: "{{ __haproxy_complaints | join('; ') }}"
    quiet: true
