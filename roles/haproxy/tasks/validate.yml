---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: The settings of HAProxy fit together
  ansible.builtin.assert:
    that:
      - haproxy_certificate == '' or ('-----BEGIN CERTIFICATE-----' in haproxy_certificate and 'PRIVATE KEY-----' in haproxy_certificate)
      - haproxy_redis_password | length > 0
      - haproxy_maxconn | int >= haproxy_web_server_maxconn | int
    fail_msg: >-
      haproxy_certificate must hold a certificate and its private key, Redis needs a password,
      and haproxy_maxconn may not be smaller than haproxy_web_server_maxconn
    quiet: true

- name: Check the paths that go past the page cache
  ansible.builtin.assert:
    that:
      - haproxy_cache_bypass_paths is not string and haproxy_cache_bypass_paths | reject('match', __haproxy_path_pattern) | list == []
    fail_msg: haproxy_cache_bypass_paths takes a list of paths such as /files/, of letters, digits and _ . / % ~ -
    quiet: true
