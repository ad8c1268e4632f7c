---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Read which primaries run on this node
  trivet.commerce.command:
    cmd: "{{ __redis_helper }} state"
  register: __redis_state
  changed_when: false
  check_mode: false

- name: Check that no primary runs on this node
  ansible.builtin.assert:
    that: redis_stop_primary | bool or __redis_nodes | length == 1 or (__redis_state.stdout | from_json).primaries == []
    fail_msg: >-
      {{ inventory_hostname }} still holds the primary of {{ (__redis_state.stdout | from_json).primaries | join(' and ') }}.
      Switch it over first (trivet-agent redis failover INSTANCE), or set redis_stop_primary to stop it anyway.
    quiet: true

- name: Stop Sentinel and Redis
  trivet.commerce.unit:
    name: "{{ __redis_units | reverse }}"
    state: stopped
