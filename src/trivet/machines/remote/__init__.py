# SPDX-License-Identifier: GPL-3.0-or-later
"""Run ``trivet-agent`` on nodes over multiplexed OpenSSH connections.

Ansible takes about a second per task and node. Readiness checks and switchovers need responses from all nodes
within tens of milliseconds.
"""

from __future__ import annotations

from trivet.machines.remote.command import NodeCommand, node_command
from trivet.machines.remote.observe import Observation, observe, observe_cached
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
    "observe_cached",
]
