---
# SPDX-License-Identifier: GPL-3.0-or-later
# Runs on the first node during `trivet grow`. include_new_nodes.yml undoes it.
- name: Allocate no shards to the new nodes
  trivet.commerce.command:
    script: >-
      {{ __search_curl }} --request PUT {{ __search_url }}/_cluster/settings
      --data {{ {'persistent': {'cluster.routing.allocation.exclude._name': __search_nodes[1:] | join(',')}} | to_json | quote }}
  changed_when: true
