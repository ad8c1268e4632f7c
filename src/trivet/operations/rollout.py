# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollouts, growth from one node to three, and scaling of the web nodes."""

from __future__ import annotations

from trivet.changes.grow import Growth
from trivet.changes.rollout.rotations import Rotations
from trivet.changes.scaling import ScaleIn, ScaleOut

__all__ = ["Growth", "Rotations", "ScaleIn", "ScaleOut"]
