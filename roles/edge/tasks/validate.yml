---
# SPDX-License-Identifier: GPL-3.0-or-later
# Without a connection: an edge that is away must not keep the nodes from being converged.
- name: Check the settings of the edge
  ansible.builtin.assert:
    that: __edge_complaints == []
    fail_msg: "{{ inventory_hostname }}: {{ __edge_complaints | join('; ') }}"
    quiet: true
