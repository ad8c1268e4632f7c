---
# SPDX-License-Identifier: GPL-3.0-or-later
# Runs on the first node. It outweighs the others until both have their vote, so that the loss of one never leaves a tie.
# The watch is a unit, because it is needed just when a lost node ends this playbook.
- name: Watch for a member that is lost during a weight change
  trivet.commerce.command:
    script: |
      systemctl stop {{ __database_weights_unit }} 2>/dev/null
      systemd-run --quiet --collect --unit={{ __database_weights_unit }} \
        {{ lookup('trivet.commerce.contract', 'agent_program') }} database keep-primary --watch 300
  changed_when: true

- name: Change the weights of the members, one at a time
  ansible.builtin.include_tasks: set_weight.yml
  loop: "{{ [[__database_first, 3]] + (__database_nodes[1:] + [__database_first]) | product([1]) | map('list') | list }}"
  loop_control:
    loop_var: __database_vote

- name: Verify that the cluster has three votes
  trivet.commerce.command:
    argv: [mariadb, --socket, "{{ __database_socket }}", --skip-column-names, --execute, "SHOW STATUS LIKE 'wsrep_cluster_weight'"]
  register: __database_weight
  changed_when: false
  until: __database_weight.stdout.split() | last | default('') == '3'
  retries: 20
  delay: 1

- name: End the watch
  trivet.commerce.command:
    script: "! systemctl is-active --quiet {{ __database_weights_unit }} || systemctl stop {{ __database_weights_unit }}"
  changed_when: true
