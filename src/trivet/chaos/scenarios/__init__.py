# SPDX-License-Identifier: GPL-3.0-or-later
"""All chaos scenarios, with one module per group."""

from __future__ import annotations

from collections.abc import Sequence
from fnmatch import fnmatchcase

from trivet.chaos.scenario import Scenario
from trivet.chaos.scenarios import data, network, outage, power, resources, services
from trivet.errors import InputError
from trivet.node.specs import deprecated

GROUPS = (services, power, outage, network, resources, data)


def catalogue() -> tuple[Scenario, ...]:
    """Return all scenarios in run order."""
    return tuple(scenario for group in GROUPS for scenario in group.scenarios())


def select_scenarios(words: Sequence[str]) -> tuple[Scenario, ...]:
    """Select scenarios by name, by a pattern such as ``kill-*``, or by group. Select all if none is given.

    Raises:
        InputError: a name, pattern or group matches no scenario.
    """
    all_scenarios = catalogue()
    if not words:
        return all_scenarios
    names: set[str] = set()
    for selector in (deprecated.SCENARIOS.get(name, name) for name in words):
        matches = {item.name for item in all_scenarios if selector == item.group or fnmatchcase(item.name, selector)}
        if not matches:
            raise InputError(f"no scenario matches {selector!r}", "trivet test chaos LAB --list")
        names |= matches
    return tuple(item for item in all_scenarios if item.name in names)
