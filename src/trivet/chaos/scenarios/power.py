# SPDX-License-Identifier: GPL-3.0-or-later
"""Power loss of one node or of all nodes."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.chaos.scenario import FaultInjector, Goal, Scenario, Targets, Where

GROUP = "power"
OFF_SECONDS = 30.0
RECOVERY_SECONDS = 300.0
ONE_NODE_GOAL = Goal(other_gap=3, home_gap=3)
ALL_NODES_GOAL = Goal(orders_again=90, last_failure=240, last_failure_target=45)


def scenarios() -> Iterator[Scenario]:
    for name, where, goal in (
        ("power-off-quiet", Where.QUIET, ONE_NODE_GOAL),
        ("power-off-writer", Where.WRITER, ONE_NODE_GOAL),
        ("power-off-session-primary", Where.SESSION_PRIMARY, ONE_NODE_GOAL),
        ("power-off-all", Where.ALL, ALL_NODES_GOAL),
    ):
        sentence = f"power off {'all three nodes at once' if where is Where.ALL else where} for {OFF_SECONDS:g} s"
        yield Scenario(name, GROUP, sentence, where, _power_off, _power_on, OFF_SECONDS, RECOVERY_SECONDS, goal=goal)


def _power_off(injector: FaultInjector, targets: Targets) -> None:
    injector.power_off(targets.victims)


def _power_on(injector: FaultInjector, targets: Targets) -> None:
    injector.power_on(targets.victims)
