#!/usr/bin/python
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Documentation for ``trivet.commerce.galera_state``, which is implemented as an action plugin."""

from __future__ import annotations

DOCUMENTATION = r"""
module: galera_state
short_description: Read a Galera member's state, or decide how to start the cluster
description:
  - Without O(members), reports the state of this node's member and changes nothing.
  - With O(members), decides from the reports of all nodes how to start the cluster. If starting could lose data, it
    fails and shows each member's state.
  - Both queries go to C(trivet-agent) on the node, so run the C(agent) role first.
version_added: 0.1.0
author: Trivet (@trivet)
options:
  members:
    description: The report of every node by inventory name, as returned without O(members).
    type: dict
attributes:
  check_mode:
    description: Changes nothing. A node without the agent is reported as inactive.
    support: full
"""

EXAMPLES = r"""
- name: Read the state of MariaDB
  trivet.commerce.galera_state:
  register: member
"""

RETURN = r"""
node:
  description: Name of the node.
  type: str
  returned: without members
unit:
  description: State of the systemd unit, for instance C(active), C(activating), C(inactive), C(failed).
  type: str
  returned: without members
synced:
  description: The server is ready, in the primary component, and synced.
  type: bool
  returned: without members
standalone:
  description: The server is running without Galera.
  type: bool
  returned: without members
primary:
  description: The server is in the primary component (it may still be joining).
  type: bool
  returned: without members
uuid:
  description: Cluster UUID of the data on disk; empty if there is none.
  type: str
  returned: without members
seqno:
  description: Sequence number of the data on disk; -1 if unknown.
  type: int
  returned: without members
safe_to_bootstrap:
  description: The server was the last one to leave its cluster.
  type: bool
  returned: without members
view_saved:
  description: A saved view of the primary component exists (the server did not stop cleanly).
  type: bool
  returned: without members
databases:
  description: Databases other than the system databases.
  type: list
  elements: str
  returned: without members
formation:
  description: >-
    C(join) a running primary component, C(bootstrap) a new cluster (no node has data), or C(recover)
    (all members start and the primary component restores itself).
  type: str
  returned: with members
"""
