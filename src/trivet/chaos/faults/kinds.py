# SPDX-License-Identifier: GPL-3.0-or-later
"""The types with which each service declares its faults."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from trivet.chaos.scenario import Act, FaultInjector, Goal, Scenario, Targets, Where
from trivet.node.health.facts import NodeFacts

SERVICES, DATA = "services", "data"
"""The scenario groups that services contribute to."""
FROZEN_SECONDS = 20.0
"""Health checks need this long to detect a frozen process, so an earlier healthy status is ignored."""
STOPPED_SECONDS = 20.0
NO_FAILURE = Goal(failed=0)


@dataclass(frozen=True, slots=True)
class Daemon:
    """A systemd service to kill, freeze, stop and disable.

    Attributes:
        name: used in the scenario names.
        units: space-separated unit patterns. The first unit that exists on the node is used.
        goal: applies to every scenario but the freeze, which only must not lose orders.
        whole: freeze all of the unit's processes instead of only the main one.
        limit: seconds allowed for the lab to become healthy again.
        optional: whether a lab may lack this service.
        preferred_unit: a shell command that prints a unit to use instead of ``units``, or nothing.
    """

    name: str
    title: str
    units: str
    where: Where = Where.QUIET
    goal: Goal = field(default_factory=Goal)
    whole: bool = True
    limit: float = 120.0
    optional: bool = False
    preferred_unit: str = ":"


@dataclass(frozen=True, slots=True, kw_only=True)
class Faults:
    """The faults of one service.

    Attributes:
        daemons: its systemd units.
        processes: scenarios for its processes that have no unit.
        damages: scenarios that corrupt its state.
        serves: whether a node provides the service. Results record when one does again.
    """

    daemons: tuple[Daemon, ...] = ()
    processes: Callable[[], Iterable[Scenario]] = tuple
    damages: Callable[[], Iterable[Scenario]] = tuple
    serves: Callable[[NodeFacts], bool] = lambda _facts: False


def script(command: str) -> Act:
    """Return an action that runs a shell script on the target node."""

    def act(injector: FaultInjector, targets: Targets) -> None:
        injector.on(targets.victim, command)

    return act
