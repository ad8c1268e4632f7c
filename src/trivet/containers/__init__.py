# SPDX-License-Identifier: GPL-3.0-or-later
"""Manage Incus system containers on one Debian machine. A grid is a set of containers with its own network."""

from __future__ import annotations

from trivet.containers.grid import Grid
from trivet.containers.state import GridNode, GridState

__all__ = ["Grid", "GridNode", "GridState"]
