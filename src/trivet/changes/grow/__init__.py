# SPDX-License-Identifier: GPL-3.0-or-later
"""Grow an environment from one node to three while it serves requests. See docs/internals/grow.md."""

from __future__ import annotations

from trivet.changes.grow.engine import GrowReport, Growth
from trivet.changes.grow.plan import GrowPlan, GrowRequest

__all__ = ["GrowPlan", "GrowReport", "GrowRequest", "Growth"]
