---
# SPDX-License-Identifier: GPL-3.0-or-later
# The first node's instances start before the others look for their primary.
- name: Start Redis and Sentinel
  trivet.commerce.unit:
    name: "{{ __redis_units }}"
    state: started
    enabled: true

- name: Wait for the replicas to sync and the Sentinels to agree
  trivet.commerce.command:
    cmd: "{{ __redis_helper }} settle {{ redis_start_timeout_seconds | int }}"
  register: __redis_state
  changed_when: false
