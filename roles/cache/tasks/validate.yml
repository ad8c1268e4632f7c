---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Validate the page cache settings
  ansible.builtin.assert:
    that:
      - cache_memory_mib | int >= 32
      - cache_stale_seconds | int >= 60
      - cache_uncached_paths is not string and cache_uncached_paths | reject('match', __cache_path_pattern) | list == []
      - cache_ignored_parameters is not string and cache_ignored_parameters | reject('match', __cache_parameter_pattern) | list == []
    fail_msg: >-
      cache_memory_mib must be at least 32, cache_stale_seconds at least 60, cache_uncached_paths a list of paths such as /blog/
      (letters, digits and _ . / % ~ -), and cache_ignored_parameters a list of names such as gclid or utm_*
    quiet: true
  when: cache_enabled | bool

- name: Validate the cache warming and CDN settings
  ansible.builtin.assert:
    that: __cache_complaints == []
    fail_msg: "{{ __cache_complaints | join('; ') }}"
    quiet: true
  when: cache_enabled | bool
