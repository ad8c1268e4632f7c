# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollouts, and scaling of the web nodes."""

from __future__ import annotations

from trivet.changes.rollout.rotations import Rotations
from trivet.changes.scaling import ScaleIn, ScaleOut

__all__ = ["Rotations", "ScaleIn", "ScaleOut"]
