# SPDX-License-Identifier: GPL-3.0-or-later
"""Chaos tests: inject faults into a lab under load, and measure the impact and the recovery."""

from __future__ import annotations

from trivet.chaos.lab_guard import require_lab
from trivet.chaos.result import ScenarioResult
from trivet.chaos.run import ChaosReport, run_chaos
from trivet.chaos.scenario import Scenario
from trivet.chaos.scenarios import catalogue, select_scenarios

__all__ = ["ChaosReport", "Scenario", "ScenarioResult", "catalogue", "require_lab", "run_chaos", "select_scenarios"]
