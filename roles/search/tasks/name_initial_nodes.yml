---
# SPDX-License-Identifier: GPL-3.0-or-later
# For safety, only if all nodes are in this run and none has ever joined a cluster.
- name: Write the list of initial cluster nodes
  trivet.commerce.files:
    files:
      - {content: "TRIVET_INITIAL_NODES={{ __search_nodes | join(',') }}\n", dest: "{{ __search_formation }}"}
  when:
    - not __search_single
    - __search_nodes is subset(ansible_play_hosts)
    - __search_states | length == __search_nodes | length
    - "'formed' not in __search_states | flatten"
  vars:
    __search_states: >-
      {{ __search_nodes | map('extract', hostvars, '__search_look') | select('defined')
         | map(attribute='stdout_lines') | list }}
