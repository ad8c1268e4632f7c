---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Start Varnish and the purge relay
  trivet.commerce.unit:
    name: "{{ __cache_units }}"
    state: started
    enabled: true
  when: cache_enabled | bool

- name: Wait for Varnish and the purge relay to respond
  trivet.commerce.command:
    argv: [trivet-agent, cache, status, --wait, "90"]
  changed_when: false
  when: cache_enabled | bool
