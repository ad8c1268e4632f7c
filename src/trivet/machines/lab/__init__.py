# SPDX-License-Identifier: GPL-3.0-or-later
"""Labs: scaled-down copies of an environment's topology, in containers on one machine with limited network access."""

from __future__ import annotations

from trivet.machines.lab.balancer import balancer_configuration
from trivet.machines.lab.lab import Lab, LabStatus, grid_of
from trivet.machines.lab.packet_rules import chaos_device, chaos_table
from trivet.machines.lab.priorities import LabPriorities
from trivet.machines.lab.state import LabState

__all__ = [
    "Lab",
    "LabPriorities",
    "LabState",
    "LabStatus",
    "balancer_configuration",
    "chaos_device",
    "chaos_table",
    "grid_of",
]
