# SPDX-License-Identifier: GPL-3.0-or-later
"""Scale-out and scale-in: add and remove web nodes under load, without changing the service nodes.

``record`` stores the web nodes and their progress, so that repeating the command resumes an interrupted run.
"""

from __future__ import annotations

from trivet.changes.scaling.engine import ScaleIn, ScaleOut, ScaleReport
from trivet.changes.scaling.plan import ScalePlan

__all__ = ["ScaleIn", "ScaleOut", "ScalePlan", "ScaleReport"]
