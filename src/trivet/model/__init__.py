# SPDX-License-Identifier: GPL-3.0-or-later
"""The domain model: environments, nodes and sizes. Nothing here contacts a node."""

from __future__ import annotations

from trivet.model.balancer import Balancer, Checks
from trivet.model.environment import Environment, ExecTransport, Node
from trivet.model.size import SIZES, Size, scaled

__all__ = ["SIZES", "Balancer", "Checks", "Environment", "ExecTransport", "Node", "Size", "scaled"]
