---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Check the settings of the page cache
  ansible.builtin.assert:
    that:
      - cache_memory_mib | int >= 32
      - cache_stale_seconds | int >= 60
      - cache_uncached_paths is not string and cache_uncached_paths | reject('match', __cache_path_pattern) | list == []
      - cache_ignored_parameters is not string and cache_ignored_parameters | reject('match', __cache_parameter_pattern) | list == []
    fail_msg: >-
      The page cache needs cache_memory_mib of at least 32, cache_stale_seconds of at least 60, a list of cache_uncached_paths
      such as /blog/ (letters, digits and _ . / % ~ -), and a list of cache_ignored_parameters such as gclid or utm_*
    quiet: true
  when: cache_enabled | bool

- name: Check what the page cache is told of warming and of a CDN
  ansible.builtin.assert:
    that: __cache_complaints == []
    fail_msg: "{{ __cache_complaints | join('; ') }}"
    quiet: true
  when: cache_enabled | bool
