---
# SPDX-License-Identifier: GPL-3.0-or-later
# A converge that fails half-way: it writes the HAProxy and keepalived configuration, but neither daemon reloads.
# Used by tests/test_reload.py, which first edits the files and makes the reloads fail.

- name: Write the configuration of HAProxy and keepalived, and fail
  hosts: trivet_nodes
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:

    - name: Continue with keepalived after the HAProxy reload fails
      block:
        - name: Write the configuration of HAProxy
          ansible.builtin.include_role:
            name: trivet.commerce.haproxy
            tasks_from: configure
      rescue:
        - name: Write the configuration of keepalived
          ansible.builtin.include_role:
            name: trivet.commerce.gateway
            tasks_from: configure
