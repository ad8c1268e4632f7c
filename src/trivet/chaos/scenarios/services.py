# SPDX-License-Identifier: GPL-3.0-or-later
"""Kill, freeze, stop or disable one service on one node.

systemd or the agents must restart it. The test only waits, and re-enables a unit that it disabled.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from trivet.chaos.faults.catalogue import FAULTS
from trivet.chaos.faults.kinds import FROZEN_SECONDS, SERVICES, STOPPED_SECONDS, Daemon
from trivet.chaos.scenario import Act, FaultInjector, Goal, Scenario, Targets, possible

GROUP = SERVICES


ORDER = ("web", "cache", "proxy", "gateway", "dns", "database", "redis", "search", "rabbitmq", "files", "host")


def scenarios() -> Iterator[Scenario]:
    for service in ORDER:
        for daemon in FAULTS[service].daemons:
            yield from _daemon_scenarios(daemon)
    for service in ORDER:
        yield from FAULTS[service].processes()


def _daemon_scenarios(daemon: Daemon) -> Iterator[Scenario]:
    def scenario(
        kind: str, action: str, inject: Act, undo: Act | None = None, lasts: float = 0.0, goal: Goal = daemon.goal
    ) -> Scenario:
        sentence = f"{action} {daemon.title} on {daemon.where}"
        return Scenario(
            name=f"{kind}-{daemon.name}", group=GROUP, sentence=sentence, where=daemon.where, inject=inject,
            undo=undo, lasts=lasts, limit=daemon.limit, mend=_repair_action(daemon), goal=goal,
            obstacle=_skip_if_absent(daemon),
        )  # fmt: skip

    yield scenario(
        "kill", "send SIGKILL to", _unit_action(daemon, "systemctl kill --signal=KILL --kill-whom=main $unit")
    )
    whom = "all" if daemon.whole else "main"
    yield scenario(
        "freeze",
        "send SIGSTOP to",
        _unit_action(daemon, f"systemctl kill --signal=STOP --kill-whom={whom} $unit"),
        lasts=FROZEN_SECONDS,
        goal=Goal(),
    )
    yield scenario("stop", "stop", _unit_action(daemon, "systemctl stop $unit"), lasts=STOPPED_SECONDS)
    yield scenario(
        "disable",
        "stop and disable",
        _unit_action(daemon, "systemctl disable --quiet --now $unit"),
        _unit_action(daemon, "systemctl enable --quiet $unit"),
        STOPPED_SECONDS,
    )


def _skip_if_absent(daemon: Daemon) -> Callable[[FaultInjector], str | None]:
    """Return a check that skips the scenario if the lab lacks an optional service."""
    patterns = " ".join(f"'{pattern}'" for pattern in daemon.units.split())
    list_units = f"systemctl list-unit-files --plain --no-legend {patterns} || true"

    def obstacle(injector: FaultInjector) -> str | None:
        return None if injector.on(injector.nodes[0], list_units).strip() else f"the lab has no {daemon.title}"

    return obstacle if daemon.optional else possible


def _unit_action(daemon: Daemon, command: str) -> Act:
    """Return an action that runs a command with ``$unit`` set to the service's unit."""
    patterns = " ".join(f"'{pattern}'" for pattern in daemon.units.split())
    script = (
        f"unit=$(systemctl list-unit-files --plain --no-legend {patterns} | sed -n '1s/ .*//p')\n"
        f'[ -n "$unit" ] || {{ echo "no unit {daemon.units}" >&2; exit 3; }}\n'
        f"{command}"
    )

    def act(injector: FaultInjector, targets: Targets) -> None:
        injector.on(targets.victim, script, seconds=daemon.limit)

    return act


def _repair_action(daemon: Daemon) -> Act:
    return _unit_action(
        daemon,
        "systemctl kill --signal=CONT --kill-whom=all $unit 2>/dev/null; systemctl reset-failed $unit 2>/dev/null\n"
        "systemctl enable --quiet $unit && systemctl restart $unit",
    )
