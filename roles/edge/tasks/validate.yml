---
# SPDX-License-Identifier: GPL-3.0-or-later
# Needs no connection, so an unreachable edge does not block the converge of the nodes.
- name: Validate the edge settings
  ansible.builtin.assert:
    that: __edge_complaints == []
    fail_msg: "{{ inventory_hostname }}: {{ __edge_complaints | join('; ') }}"
    quiet: true
