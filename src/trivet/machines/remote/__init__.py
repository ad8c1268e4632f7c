# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs ``trivet-agent`` on nodes over multiplexed OpenSSH.

Ansible costs about a second per task and node; collecting facts in a gate and the hand-over of a role need
answers within tens of milliseconds, on all nodes at once.
"""

from __future__ import annotations

from trivet.machines.remote.command import NodeCommand, node_command
from trivet.machines.remote.observe import Observation, observe
from trivet.machines.remote.result import RemoteResult
from trivet.machines.remote.ssh import Nodes
from trivet.machines.remote.tunnels import WebTunnels

__all__ = [
    "NodeCommand",
    "Nodes",
    "Observation",
    "RemoteResult",
    "WebTunnels",
    "node_command",
    "observe",
]
