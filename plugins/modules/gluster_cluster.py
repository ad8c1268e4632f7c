#!/usr/bin/python
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation for ``trivet.commerce.gluster_cluster``, which is implemented as an action plugin."""

from __future__ import annotations

DOCUMENTATION = r"""
module: gluster_cluster
short_description: Manage GlusterFS peers and one replicated volume
description:
  - Run it on one node. It adds the other nodes as peers, creates the volume with one brick per node, sets its options
    and starts it.
  - It never changes the bricks of an existing volume, and fails if they differ, because a converge must not move data.
  - Options that are not listed keep their values.
version_added: 0.1.0
author: Trivet (@trivet)
options:
  address:
    description: Address of the node that runs the task; one of O(nodes).
    type: str
    required: true
  nodes:
    description:
      - Addresses of all nodes, in the order of their bricks.
      - With more than one, the volume is replicated on all of them.
    type: list
    elements: str
    required: true
  volume:
    description: Name of the volume.
    type: str
    required: true
  brick:
    description: Path of the brick, the same on every node.
    type: path
    required: true
  options:
    description: Options of the volume.
    type: dict
    default: {}
  force:
    description: Create the volume even if its bricks are on the root file system.
    type: bool
    default: false
  add_bricks:
    description: If the volume has only the first node's brick, add the others as replicas. Otherwise that is an error.
    type: bool
    default: false
  timeout_seconds:
    description: How long to wait for new peers, and for another cluster transaction to finish.
    type: int
    default: 60
attributes:
  check_mode:
    description: Reports what would be done.
    support: full
"""

EXAMPLES = r"""
- name: Create the GlusterFS cluster and volume
  trivet.commerce.gluster_cluster:
    address: 192.0.2.11
    nodes: [192.0.2.11, 192.0.2.12, 192.0.2.13]
    volume: shared
    brick: /srv/glusterfs/pool/brick
    options: {network.ping-timeout: 5}
  run_once: true
"""

RETURN = r"""
actions:
  description: The gluster commands that were run (or would be, in check mode).
  type: list
  elements: str
  returned: always
"""
