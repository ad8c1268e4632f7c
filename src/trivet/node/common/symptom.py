# SPDX-License-Identifier: GPL-3.0-or-later
"""Symptoms: the problems on a node that its agent detects and may repair. Pure.

A symptom has a repair action, unless an operator must decide. Work in progress is not a symptom: a state transfer, a
starting unit, a loading instance or relocating shards. ``trivet.node.agent.repair`` decides when to act, and on which
node.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from trivet.node.health.config import NodeConfig
from trivet.node.health.facts import NodeFacts

DOWN_CHECKS = 2
"""systemd restarts a crashed unit within seconds, so the agent handles only units that stay down."""
HUNG_CHECKS = 4
SINGLE_NODE_TIMEOUT_CHECKS = 12
"""An overloaded service times out too, and killing the only one would turn a slow shop into an outage."""
TRANSIENT_CHECKS = 6
"""For problems that often resolve themselves, such as a member that rejoins or a limit that a run is about to lift."""
OUTAGE_CHECKS = 3
DOWN = ("inactive", "failed")
TIMEOUT_ERROR = re.compile(
    r"timed out|did not end in|still hangs|no answer in|no response from .* within|Resource temporarily unavailable"
)
UNRESPONSIVE_ERROR = re.compile(
    TIMEOUT_ERROR.pattern
    + r"|ERROR 20\d\d|refuses connections|nobody listens|not mounted|nothing is listening|connection closed by"
    r"|closed the connection|closed connection|reset by peer|Connection failed|Transport endpoint is not connected"
)
"""Matches the errors of a service that is running but not responding. Other errors (too many connections, a full disk,
a query that was never sent) do not justify a restart. ``ERROR 20xx`` comes from MariaDB's client. A unix socket whose
accept queue is full is "temporarily unavailable"."""
START = "start"
"""The repair action that starts any unit."""
KILL = "kill"
"""The repair action that kills and restarts a unit which ignores a normal stop."""


@dataclass(frozen=True)
class RepairAction:
    """A repair action and its arguments, such as units, or an instance and an address."""

    kind: str
    """``start``, ``kill``, or an action that a service declares."""
    arguments: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Symptom:
    """A problem that a health check detected."""

    service: str
    subject: str
    problem: str
    reason: str
    looks: int
    """The number of consecutive checks that must detect it before the agent acts."""
    remedy: RepairAction | None = None
    cluster_wide: bool = False
    """Every node detects it, but only one repairs it and sends the alert."""
    each_its_part: bool = False
    """For a cluster-wide symptom: each node runs its own repair, regardless of which one sends the alert."""
    alone: bool = False
    """The repair is disruptive, so it runs on one node at a time, under the lease."""
    waits: bool = False
    """Another node will repair it. No operator is needed, and only the repair leader reports it."""
    next_command: str | None = None

    @property
    def key(self) -> str:
        """Identifies the symptom across checks."""
        return f"{self.service}/{self.subject}/{self.problem}"


@dataclass(frozen=True)
class View:
    """The result of one health check: the facts of this node and of the members that responded."""

    config: NodeConfig
    own: NodeFacts
    peers: Mapping[str, NodeFacts] = field(default_factory=dict)
    reports: Mapping[str, Any] = field(default_factory=dict)
    """The reports of this node and its peers for the database election."""

    @property
    def heard(self) -> Mapping[str, NodeFacts]:
        """The facts of this node and of the peers that responded."""
        return {**self.peers, self.config.name: self.own}

    def state(self, unit: str) -> str:
        return self.own.host.units.get(unit, "unknown")

    def served_elsewhere(self, serves: Callable[[NodeFacts], bool]) -> bool:
        """Return whether a peer provides the service. Always true in a single-node environment."""
        return len(self.config.members) == 1 or any(serves(facts) for facts in self.peers.values())


def stopped(view: View, service: str, units: tuple[str, ...]) -> Iterator[Symptom]:
    for unit in units:
        if view.state(unit) in DOWN:
            reason = f"{unit} is not running (unit {view.state(unit)})"
            remedy = RepairAction(START, (unit,))
            yield Symptom(
                service=service, subject=unit, problem="down", reason=reason, looks=DOWN_CHECKS, remedy=remedy
            )


def hung(
    view: View,
    service: str,
    units: tuple[str, ...],
    error: str | None,
    serves: Callable[[NodeFacts], bool],
    looks: int = HUNG_CHECKS,
) -> Iterator[Symptom]:
    """Yield a symptom if the units are active but not responding. They are killed only if a peer has the service."""
    if error is None or not UNRESPONSIVE_ERROR.search(error) or any(view.state(unit) != "active" for unit in units):
        return
    elsewhere = view.served_elsewhere(serves)
    if len(view.config.members) == 1 and TIMEOUT_ERROR.search(error):
        looks = max(looks, SINGLE_NODE_TIMEOUT_CHECKS)
    unit = units[0]
    yield Symptom(
        service=service,
        subject=unit,
        problem="hangs",
        reason=f"{unit} is running but not responding: {error}"
        + ("" if elsewhere else "; no other node provides the service"),
        looks=looks,
        remedy=RepairAction(KILL, units) if elsewhere else None,
        alone=True,
        next_command=None if elsewhere else f"ssh {view.config.address} systemctl restart {unit}",
    )
