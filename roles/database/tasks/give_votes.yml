---
# SPDX-License-Identifier: GPL-3.0-or-later
# Runs on the first node. It outweighs the others until both have their vote, so that the loss of one never leaves a tie.
- name: Change the weights of the members, one at a time
  trivet.commerce.command:
    script: |
      set -e
      rm -f {{ __database_without_vote }}
      sync {{ __database_folder }}
      mariadb --socket {{ __database_socket }} --execute "SET GLOBAL wsrep_provider_options = 'pc.weight={{ item[1] }}'"
      for _ in $(seq 50); do
        mariadb --socket {{ __database_socket }} --execute "SELECT @@wsrep_provider_options" | grep -q 'pc.weight = {{ item[1] }};' && exit
        sleep 0.2
      done
      echo "the weight has not changed" >&2
      exit 1
  delegate_to: "{{ item[0] }}"
  loop: "{{ [[__database_first, 3]] + __database_nodes[1:] | product([1]) | map('list') | list }}"
  changed_when: true

# A loop continues after a failed item, so this is a task of its own.
- name: Reduce the first member to one vote
  trivet.commerce.command:
    argv: [mariadb, --socket, "{{ __database_socket }}", --execute, "SET GLOBAL wsrep_provider_options = 'pc.weight=1'"]
  changed_when: true

- name: Verify that the cluster has three votes
  trivet.commerce.command:
    argv: [mariadb, --socket, "{{ __database_socket }}", --skip-column-names, --execute, "SHOW STATUS LIKE 'wsrep_cluster_weight'"]
  register: __database_weight
  changed_when: false
  until: __database_weight.stdout.split() | last | default('') == '3'
  retries: 20
  delay: 1
