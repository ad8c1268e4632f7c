---
# SPDX-License-Identifier: GPL-3.0-or-later
# Updates the list of web nodes in every HAProxy. A reload keeps open connections and runtime state.

- name: Route requests to the web nodes that are in service
  hosts: trivet_nodes:trivet_web:!trivet_web_joining:!trivet_web_leaving
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Gather node facts
      trivet.commerce.node_facts:

    - name: Configure HAProxy
      ansible.builtin.include_role:
        name: trivet.commerce.haproxy
        tasks_from: configure
