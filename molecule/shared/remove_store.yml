---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Remove the lab's backup repository
  hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - name: Stop the server and delete its data
      ansible.builtin.shell:
        cmd: |
          test -d {{ store }} || exit 0
          kill "$(cat {{ store }}/pid)" 2>/dev/null || :
          rm -rf {{ store }}
      changed_when: true
      vars:
        store: >-
          {{ lookup('ansible.builtin.env', 'TRIVET_LABS') | default('/var/lib/trivet/labs', true)
          }}/backups-of-{{ lookup('ansible.builtin.env', 'TRIVET_SCENARIO_LAB') }}
