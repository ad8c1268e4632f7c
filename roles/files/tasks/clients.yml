---
# SPDX-License-Identifier: GPL-3.0-or-later
# Updates only auth.allow. Runs on the nodes with bricks when a web node is added or removed.
- name: Allow only the environment's nodes to mount the volume
  trivet.commerce.gluster_cluster:
    address: "{{ trivet_address }}"
    nodes: "{{ __files_addresses }}"
    volume: "{{ files_volume }}"
    brick: "{{ files_brick }}"
    options: "{{ {'auth.allow': __files_options['auth.allow']} }}"
    force: "{{ files_brick_on_root_filesystem | bool }}"
  run_once: true
