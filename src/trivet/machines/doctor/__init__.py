# SPDX-License-Identifier: GPL-3.0-or-later
"""Preflight checks: collect facts from each machine, and apply rules that predict what would go wrong."""

from __future__ import annotations

from trivet.machines.doctor.examine import Examination, examine, look_at, refuse
from trivet.machines.doctor.facts import Machine
from trivet.machines.doctor.rules import Problem, packages

__all__ = ["Examination", "Machine", "Problem", "examine", "look_at", "packages", "refuse"]
