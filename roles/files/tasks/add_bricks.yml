---
# SPDX-License-Identifier: GPL-3.0-or-later
# Runs on the first node during `trivet grow`, after place.yml has checked the new bricks. GlusterFS marks them as empty, and
# heals them from this one. `force` accepts a brick that an interrupted attempt has already claimed. The caller turns the quorum on.
- name: Add the peers and their bricks
  trivet.commerce.gluster_cluster:
    address: "{{ trivet_address }}"
    nodes: "{{ __files_addresses }}"
    volume: "{{ files_volume }}"
    brick: "{{ files_brick }}"
    options: "{{ __files_options | combine({'cluster.quorum-type': 'none'}) }}"
    force: true
    add_bricks: true
