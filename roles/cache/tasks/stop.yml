---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Stop Varnish and the purge relay
  trivet.commerce.unit:
    name: "{{ __cache_units }}"
    state: stopped
  when: cache_enabled | bool
