---
# SPDX-License-Identifier: GPL-3.0-or-later
# Runs on the first node during `trivet grow`. Shards are rebalanced only once all replicas are active.
- name: Give each index without a replica one, and allow shards on all nodes
  trivet.commerce.command:
    script: |
      set -e
      indices=$({{ __search_curl }} '{{ __search_url }}/_cat/indices?h=rep,index&expand_wildcards=open,closed')
      printf '%s\n' "$indices" | awk '$1 == 0 && $2 !~ /^[.]/ { print $2 }' | while read -r index; do
        {{ __search_curl }} --request PUT "{{ __search_url }}/$index/_settings?ignore_unavailable=true" --data '{"number_of_replicas": 1}'
      done
      {{ __search_curl }} --request PUT {{ __search_url }}/_cluster/settings --data '{"persistent": {"cluster.routing.allocation.exclude._name": null} }'
  changed_when: true

- name: Wait for the replicas
  trivet.commerce.command:
    script: "{{ __search_curl }} '{{ __search_url }}/_cluster/health?wait_for_status=green&wait_for_nodes=3&timeout=30s'"
  register: __search_replicated
  changed_when: false
  until: __search_replicated.rc == 0
  retries: 240
  delay: 1
