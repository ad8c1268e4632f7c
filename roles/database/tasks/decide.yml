---
# SPDX-License-Identifier: GPL-3.0-or-later
# How a node starts depends on the state of all nodes (members.yml), not only on its own.
- name: Decide how to start the cluster
  trivet.commerce.galera_state:
    members: "{{ dict(__database_nodes | zip(__database_members.results)) }}"
  register: __database_plan
  run_once: true
