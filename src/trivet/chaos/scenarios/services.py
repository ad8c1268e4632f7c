# SPDX-License-Identifier: GPL-3.0-or-later
"""Kill, freeze, stop or disable one service on one node.

systemd or the agents must restart it. The test only waits, and re-enables a unit that it disabled.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from trivet.chaos.faults import FAULTS
from trivet.chaos.faults.kinds import FROZEN_SECONDS, SERVICES, STOPPED_SECONDS, Daemon
from trivet.chaos.scenario import Act, FaultInjector, Goal, Scenario, Targets, possible

ORDER = ("web", "cache", "proxy", "gateway", "dns", "database", "redis", "search", "rabbitmq", "files", "host")
REPAIR = (
    "systemctl kill --signal=CONT --kill-whom=all $unit 2>/dev/null; systemctl reset-failed $unit 2>/dev/null\n"
    "systemctl enable --quiet $unit && systemctl restart $unit"
)


def scenarios() -> Iterator[Scenario]:
    for service in ORDER:
        for daemon in FAULTS[service].daemons:
            yield from _daemon_scenarios(daemon)
    for service in ORDER:
        yield from FAULTS[service].processes()


def _daemon_scenarios(daemon: Daemon) -> Iterator[Scenario]:
    def scenario(
        kind: str, action: str, command: str, undo: Act | None = None, lasts: float = 0.0, goal: Goal = daemon.goal
    ) -> Scenario:
        sentence = f"{action} {daemon.title} on {daemon.where}"
        return Scenario(
            name=f"{kind}-{daemon.name}", group=SERVICES, sentence=sentence, where=daemon.where,
            inject=_unit_action(daemon, command), undo=undo, lasts=lasts, limit=daemon.limit,
            mend=_unit_action(daemon, REPAIR), goal=goal, obstacle=_skip_if_absent(daemon),
        )  # fmt: skip

    yield scenario("kill", "send SIGKILL to", "systemctl kill --signal=KILL --kill-whom=main $unit")
    freeze = f"systemctl kill --signal=STOP --kill-whom={'all' if daemon.whole else 'main'} $unit"
    yield scenario("freeze", "send SIGSTOP to", freeze, lasts=FROZEN_SECONDS, goal=Goal())
    yield scenario("stop", "stop", "systemctl stop $unit", lasts=STOPPED_SECONDS)
    enable = _unit_action(daemon, "systemctl enable --quiet $unit")
    yield scenario("disable", "stop and disable", "systemctl disable --quiet --now $unit", enable, STOPPED_SECONDS)


def _list_units(daemon: Daemon) -> str:
    patterns = " ".join(f"'{pattern}'" for pattern in daemon.units.split())
    return f"systemctl list-unit-files --plain --no-legend {patterns}"


def _skip_if_absent(daemon: Daemon) -> Callable[[FaultInjector], str | None]:
    list_units = f"{_list_units(daemon)} || true"

    def obstacle(injector: FaultInjector) -> str | None:
        return None if injector.on(injector.nodes[0], list_units).strip() else f"the lab has no {daemon.title}"

    return obstacle if daemon.optional else possible


def _unit_action(daemon: Daemon, command: str) -> Act:
    """Return an action that runs a command with ``$unit`` set to the service's unit."""
    script = (
        f"unit=$({{ {daemon.preferred_unit}; {_list_units(daemon)}; }} | sed -n '1{{s/ .*//;p}}')\n"
        f'[ -n "$unit" ] || {{ echo "no unit {daemon.units}" >&2; exit 3; }}\n'
        f"{command}"
    )

    def act(injector: FaultInjector, targets: Targets) -> None:
        injector.on(targets.victim, script, seconds=daemon.limit)

    return act
