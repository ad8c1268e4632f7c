---
# SPDX-License-Identifier: GPL-3.0-or-later
# For a node that `trivet grow` adds. Sentinel never promotes a replica with priority 0. configure.yml restores the priority.
- name: Set up Redis with replica priority 0
  ansible.builtin.include_tasks: main.yml
  vars:
    __redis_priority: 0
