# SPDX-License-Identifier: GPL-3.0-or-later
"""Preflight checks: collect facts from each machine, and apply rules that predict what would go wrong."""

from __future__ import annotations

from trivet.machines.doctor.examine import Examination, collect_facts, examine, raise_on_blocking_problems
from trivet.machines.doctor.facts import Machine
from trivet.machines.doctor.rules import Problem, check_packages

__all__ = [
    "Examination",
    "Machine",
    "Problem",
    "check_packages",
    "collect_facts",
    "examine",
    "raise_on_blocking_problems",
]
