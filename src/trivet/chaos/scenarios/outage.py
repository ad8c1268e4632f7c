# SPDX-License-Identifier: GPL-3.0-or-later
"""Database outages: MariaDB is down on every node, so there is no primary component to join."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.chaos.scenario import FaultInjector, Goal, Scenario, Targets, Where
from trivet.node.specs.database import DATA_DIRECTORY

GROUP = "outage"
STOP_SECONDS = 120.0
RECOVERY_SECONDS = 300.0
FAIL_CLOSED_SECONDS = 60.0
AUTO_RECOVERY_GOAL = Goal(order_gap=90)

# Deleting the saved view disables pc.recovery, so the agents must hold an election.
KILL_AND_DELETE_VIEW = f"""\
systemctl kill --signal=KILL --kill-whom=main mariadb
rm -f {DATA_DIRECTORY.default}/gvwstate.dat
"""


def scenarios() -> Iterator[Scenario]:
    for name, sentence, inject in (
        ("galera-all-stopped", "stop MariaDB on all three nodes, one at a time", _stop_all),
        ("galera-all-killed", "kill MariaDB on all three nodes and delete their saved views", _kill_all),
    ):
        yield Scenario(
            name,
            GROUP,
            sentence,
            Where.ALL,
            inject,
            limit=RECOVERY_SECONDS,
            mend=_force_stop_all,
            goal=AUTO_RECOVERY_GOAL,
        )
    yield Scenario(
        "galera-member-missing",
        GROUP,
        "power off one node permanently, then stop MariaDB on the other two",
        Where.ALL,
        _power_off_one_and_stop_others,
        limit=FAIL_CLOSED_SECONDS,
        mend=_power_on,
        human=True,
    )


def _stop_all(injector: FaultInjector, targets: Targets) -> None:
    for node in targets.victims:
        injector.on(node, "systemctl stop mariadb", seconds=STOP_SECONDS)


def _kill_all(injector: FaultInjector, targets: Targets) -> None:
    for node in targets.victims:
        injector.on(node, KILL_AND_DELETE_VIEW)


def _power_off_one_and_stop_others(injector: FaultInjector, targets: Targets) -> None:
    *others, last = targets.victims
    injector.power_off([last])
    for node in others:
        injector.on(node, "systemctl stop mariadb", seconds=STOP_SECONDS)


def _power_on(injector: FaultInjector, targets: Targets) -> None:
    """Start the missing node. Once all members have reported, the agents recover the cluster."""
    injector.power_on(targets.victims)


def _force_stop_all(injector: FaultInjector, targets: Targets) -> None:
    """Kill and stop every remaining server, so that the agents can hold a new election."""
    for node in targets.victims:
        injector.on(node, "systemctl kill --signal=KILL mariadb; systemctl stop mariadb", seconds=STOP_SECONDS)
