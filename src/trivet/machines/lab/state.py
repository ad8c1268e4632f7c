# SPDX-License-Identifier: GPL-3.0-or-later
"""The stored state of a lab."""

from __future__ import annotations

import os
from dataclasses import dataclass, field
from typing import Any

from trivet.containers.state import GridState
from trivet.model.size import Size, scaled, size_named


@dataclass(slots=True, kw_only=True)
class LabState(GridState):
    """A lab's grid state, plus the settings that it was created with.

    Attributes:
        like: The environment whose topology it copies.
        scale: The factor applied to every node size.
        variables: The inventory variables of ``like`` that apply to all nodes.
        balancer: The load balancer's address; empty if the nodes use gateway addresses.
    """

    like: str
    scale: float
    variables: dict[str, Any] = field(default_factory=dict)
    balancer: str = ""

    def node_size(self, name: str) -> Size:
        """Return the scaled resources of a lab node for a size name."""
        return scaled(size_named(name), self.scale, os.cpu_count())
