---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Read the state of Redis
  trivet.commerce.command:
    cmd: "{{ __redis_helper }} state"
    drift_check: |
      {{ __redis_helper }} state | grep -q '"settled": true'
  register: __redis_state
  changed_when: false
  check_mode: false
  failed_when: __redis_state.rc != 0 and not ansible_check_mode

- name: Join this node's Redis to the cluster
  ansible.builtin.include_tasks: join_cluster.yml
  when:
    - not ansible_check_mode
    - not (__redis_state.stdout | from_json).settled
