# SPDX-License-Identifier: GPL-3.0-or-later
"""The words of the domain: environments, nodes and sizes. Pure: nothing here talks to a host."""

from __future__ import annotations

from trivet.model.balancer import Balancer, Checks
from trivet.model.environment import Environment, ExecTransport, Node
from trivet.model.size import SIZES, Size, scaled

__all__ = ["SIZES", "Balancer", "Checks", "Environment", "ExecTransport", "Node", "Size", "scaled"]
