# SPDX-License-Identifier: GPL-3.0-or-later
"""A simulated three-node cluster whose runner can be killed before or after any single action.

The engine, journal merging and progress tracking are real. Only what the engine calls is simulated.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from typing import Any

from tests.unit.environments import NAMES
from trivet.changes.rollout.change import Change, Kind, Step
from trivet.changes.rollout.cluster_state import ClusterState
from trivet.changes.rollout.plan import Roles
from trivet.errors import ChangeHalted, LeaseHeld, RemoteError
from trivet.model import Environment, Size
from trivet.model.size import size_named
from trivet.node.agent.journal import merge, summary
from trivet.node.health.findings import Finding, State
from trivet.node.status.assess import HealthReport

SERVICES = ("web", "database", "files")


class Killed(BaseException):
    """Simulates SIGKILL of the runner."""


@dataclass
class Machine:
    """One node."""

    size: str = "6"
    configured_for: str = "6"
    powered: bool = True
    drained: bool = False
    broken: bool = False
    patched: bool = False
    release: str = "bookworm"
    generation: int = 1
    services: set[str] = field(default_factory=lambda: set(SERVICES))
    journals: dict[str, list[dict[str, Any]]] = field(default_factory=dict)
    stops: dict[str, str] = field(default_factory=dict)

    @property
    def serves(self) -> bool:
        return self.powered and not self.drained and not self.broken and self.services == set(SERVICES)


@dataclass
class World:
    """The cluster's state, which outlives its runners.

    `fails` maps (node, step) to the error that its next attempt raises. `acts` logs every action.
    """

    machines: dict[str, Machine] = field(default_factory=lambda: {name: Machine() for name in NAMES})
    writer: str = NAMES[0]
    homes: dict[str, str] = field(default_factory=lambda: {name: name for name in NAMES})
    allocation: str = "all"
    recorded: str = "6"
    lease: tuple[str, str] | None = None
    lease_alive: bool = False
    fails: dict[tuple[str, Step], BaseException] = field(default_factory=dict)
    then: dict[tuple[str, Step], Callable[[World], None]] = field(default_factory=dict)
    acts: list[str] = field(default_factory=list)
    steps: list[tuple[str, str]] = field(default_factory=list)
    refused_checks: str = ""
    refused_new: str = ""
    refused_packages: str = ""
    refused_upgrade: str = ""
    keeps_inventory: bool = True
    strangers: tuple[str, ...] = ()
    kept: dict[str, tuple[str, ...]] = field(default_factory=dict)
    session_mib: int = 1
    table_warnings: tuple[str, ...] = ()
    foreign_agents: tuple[str, ...] = ()
    without_search: set[str] = field(default_factory=set)
    least_serving: int = 3

    def note(self, what: str) -> None:
        self.acts.append(what)
        self.least_serving = min(self.least_serving, sum(machine.serves for machine in self.machines.values()))

    def shape(self) -> dict[str, Any]:
        """Return the state that must be the same after any sequence of interruptions."""
        return {
            "machines": {
                name: (m.size, m.configured_for, m.powered, m.drained, frozenset(m.services), m.patched, m.release)
                for name, m in self.machines.items()
            },
            "homes": dict(self.homes),
            "allocation": self.allocation,
            "recorded": self.recorded,
            "held": None,
        }


class Handle:
    """One runner's connection to the cluster. It dies at action number `kill_at`, before or after its effect."""

    def __init__(self, world: World, kill_at: int | None = None, after: bool = False) -> None:
        self.world = world
        self._kill_at = kill_at
        self._after = after
        self.count = 0
        self.dead = False
        self._seen: ClusterState | None = None
        self._lease_lost = False

    def __call__(self, described: Environment) -> Handle:
        self.environment = described
        return self

    def __enter__(self) -> Handle:
        return self

    def __exit__(self, *_: object) -> None:
        return None

    def act(self, what: str, effect: Callable[[], None]) -> None:
        """Run one atomic action."""
        if self.dead:
            raise Killed
        self.count += 1
        dies = self._kill_at == self.count
        if not dies or self._after:
            effect()
            self.world.note(what)
        if dies:
            self.dead = True
            raise Killed

    @property
    def journals(self) -> Handle:
        return self

    @property
    def nodes(self) -> tuple[str, ...]:
        return NAMES

    def append(self, journal: str, lines: Mapping[str, list[dict[str, Any]]]) -> dict[str, str | None]:
        acknowledged: dict[str, str | None] = {}
        for name, own in lines.items():
            machine = self.world.machines[name]
            if not machine.powered:
                continue

            def write(machine: Machine = machine, own: list[dict[str, Any]] = own) -> None:
                copy = machine.journals.setdefault(journal, [])
                machine.journals[journal] = merge([copy, json.loads(json.dumps(own))])
                if any(line["kind"] == "resumed" for line in own):
                    machine.stops.pop(journal, None)

            self.act(f"{name}: journal", write)
            acknowledged[name] = machine.stops.get(journal)
        return acknowledged

    def read(self, journal: str) -> dict[str, list[dict[str, Any]]]:
        return {
            name: machine.journals.get(journal, []) for name, machine in self.world.machines.items() if machine.powered
        }

    def summaries(self) -> dict[str, list[dict[str, Any]]]:
        return {
            name: [summary(journal, lines) for journal, lines in sorted(machine.journals.items())]
            for name, machine in self.world.machines.items()
            if machine.powered
        }

    def request_stop(self, journal: str, by: str) -> tuple[str, ...]:
        for machine in self.world.machines.values():
            machine.stops[journal] = by
        return NAMES

    def target(self, size: str) -> Size:
        return size_named(size)

    def check(self, _nodes: tuple[str, ...], size: str = "") -> None:
        if self.world.refused_checks:
            raise RemoteError(f"{self.world.refused_checks} (size {size})")

    def check_new(self, nodes: tuple[str, ...]) -> None:
        if nodes and self.world.refused_new:
            raise RemoteError(self.world.refused_new)

    def check_packages(self) -> None:
        if self.world.refused_packages:
            raise RemoteError(self.world.refused_packages)

    def check_upgrade(self, nodes: tuple[str, ...], release: str) -> None:
        if self.world.refused_upgrade:
            raise RemoteError(self.world.refused_upgrade)

    def record(self, variable: str, value: str) -> bool:
        self.act("record", lambda: setattr(self.world, "recorded", value))
        return self.world.keeps_inventory

    def table_warnings(self) -> tuple[str, ...]:
        return self.world.table_warnings

    def foreign_agents(self) -> tuple[str, ...]:
        return self.world.foreign_agents

    def lease_holder(self) -> str | None:
        return f"{self.world.lease[0]} for: {self.world.lease[1]}" if self.world.lease else None

    def attended(self) -> AbstractContextManager[None]:
        return nullcontext()

    @contextmanager
    def lease(self, owner: str, purpose: str, take_over: bool, tell: Callable[[str], None]) -> Iterator[HeldLease]:
        if self.world.lease and (self.world.lease_alive or not take_over):
            raise LeaseHeld(f"another run has the environment: {self.world.lease[0]} for {self.world.lease[1]}")
        self.world.lease, self.world.lease_alive = (owner, purpose), True
        try:
            yield HeldLease(self)
        finally:
            if self.dead:
                self.world.lease_alive = False
            else:
                self.world.lease, self.world.lease_alive = None, False

    def lose_lease(self) -> None:
        self._lease_lost = True

    # Implements the held lease.
    def check_lease(self) -> None:
        if self._lease_lost:
            raise LeaseHeld("the lease could not be renewed")

    def view(self, recent: bool = False, extended_timeout: bool = False) -> ClusterState:
        """With `recent`, return the last state seen, however stale it is."""
        if not recent or self._seen is None:
            self._seen = self._look()
        return self._seen

    def _look(self) -> ClusterState:
        findings: list[Finding] = []
        out: dict[str, str] = {}
        for name, machine in self.world.machines.items():
            if not machine.powered:
                findings.append(Finding("host", name, State.BROKEN, "cannot be reached"))
                out[name] = "is not reached"
                continue
            if machine.drained:
                findings.append(Finding("web", name, State.BUSY, "drained", by_drain=True))
                out[name] = "is drained"
            if machine.broken or machine.services != set(SERVICES):
                state = State.BUSY if machine.drained else State.BROKEN
                findings.append(Finding("web", name, state, "does not answer"))
                out.setdefault(name, "does not answer")
        if self.world.allocation != "all":
            findings.append(Finding("search", None, State.BUSY, "allocation is primaries"))
        roles = {
            name: Roles(
                writer=self.world.writer == name,
                gateways=tuple(home for home, holder in self.world.homes.items() if holder == name),
                home=name,
            )
            for name in NAMES
        }
        return ClusterState(
            HealthReport("test", NAMES, (), tuple(findings)),
            roles,
            out,
            frozenset(name for name, machine in self.world.machines.items() if not machine.powered),
            dict.fromkeys(NAMES, self.world.session_mib),
            kept=self.world.kept,
            strangers=self.world.strangers,
            machines={
                name: {"vcpus": size_named(machine.size).cpus, "memory_mib": size_named(machine.size).memory_mib}
                for name, machine in self.world.machines.items()
                if machine.powered
            },
            releases={name: machine.release for name, machine in self.world.machines.items() if machine.powered},
            without_search=frozenset(self.world.without_search),
        )

    def steps(self, node: str, change: Change, owner: str, tell: Callable[[str], None]) -> SimulatedSteps:
        return SimulatedSteps(self, node, change)


class HeldLease:
    """Exposes the handle's `check_lease` as `check`."""

    def __init__(self, handle: Handle) -> None:
        self.check = handle.check_lease


class SimulatedSteps:
    """Each step as a sequence of idempotent actions, like the real steps."""

    def __init__(self, handle: Handle, name: str, change: Change) -> None:
        self._handle = handle
        self._world = handle.world
        self._name = name
        self._machine = handle.world.machines[name]
        self._change = change

    def apply(self, step: Step) -> None:
        self._world.steps.append((self._name, step.value))
        error = self._world.fails.pop((self._name, step), None)
        if error is not None:
            raise error
        getattr(self, "_" + step.value.replace(" ", "_"))()
        after = self._world.then.pop((self._name, step), None)
        if after:
            after(self._world)
        if step is Step.SOAK:
            # The step ends with a full health check.
            self._handle.view()

    def _act(self, what: str, effect: Callable[[], None]) -> None:
        self._handle.act(f"{self._name}: {what}", effect)

    def _set(self, key: str, value: object) -> None:
        self._act(f"{key}={value}", lambda: setattr(self._machine, key, value))

    def _other(self) -> str:
        return next(n for n in NAMES if n != self._name and self._world.machines[n].serves)

    def _hand_over(self) -> None:
        assert self._machine.serves or self._machine.drained
        if self._world.writer == self._name:
            other = self._other()
            self._act("writer", lambda: setattr(self._world, "writer", other))

    def _drain(self) -> None:
        self._set("drained", True)
        self._act("allocation primaries", lambda: setattr(self._world, "allocation", "primaries"))

    def _gateway(self) -> None:
        for home, holder in list(self._world.homes.items()):
            if holder == self._name:
                other = self._other()
                self._act("address", lambda home=home, other=other: self._world.homes.update({home: other}))

    def _stop(self) -> None:
        assert self._machine.drained, "a node is stopped while it receives traffic"
        assert self._world.writer != self._name, "the writer is stopped"
        assert self._name not in self._world.homes.values(), "a gateway address is dropped"
        for service in SERVICES:
            self._act(f"stop {service}", lambda service=service: self._machine.services.discard(service))

    def _resize(self) -> None:
        self._power_off()
        self._set("size", self._change.size)
        self.power_on()

    def _reboot(self) -> None:
        self._power_off()
        self.power_on()

    def _patch(self) -> None:
        assert not self._machine.services, "packages are upgraded while services run"
        self._set("patched", True)

    def _upgrade(self) -> None:
        assert not self._machine.services, "Debian is upgraded while services run"
        self._set("release", self._change.release)
        self._power_off()
        self.power_on()

    def _replace(self) -> None:
        self._power_off()
        self._act("new machine", lambda: self._world.machines[self._name].journals.clear())
        self.power_on()

    def _power_off(self) -> None:
        assert not self._machine.services or not self._machine.powered, "the machine is powered off while services run"
        self._set("powered", False)

    def power_on(self) -> None:
        self._set("powered", True)

    def _start(self) -> None:
        assert self._machine.powered
        self._set("drained", True)
        self._set("configured_for", self._machine.size)
        for service in SERVICES:
            self._act(f"start {service}", lambda service=service: self._machine.services.add(service))

    def _gate(self) -> None:
        self._act("allocation all", lambda: setattr(self._world, "allocation", "all"))
        if self._machine.services != set(SERVICES) or self._machine.configured_for != self._machine.size:
            raise ChangeHalted(f"{self._name} is not healthy")

    def _undrain(self) -> None:
        assert self._machine.services == set(SERVICES), "traffic is sent to a node that is not ready"
        self._set("drained", False)
        self._act("home", lambda: self._world.homes.update({self._name: self._name}))

    def _soak(self) -> None:
        if not all(machine.serves for machine in self._world.machines.values()):
            raise ChangeHalted("the environment does not stay healthy")

    def undo_drain(self) -> None:
        self._act("allocation all", lambda: setattr(self._world, "allocation", "all"))
        self._undrain()


def change_of(kind: Kind, names: tuple[str, ...] = NAMES) -> Change:
    if kind is Kind.RESIZE:
        return Change(kind, names, size="12", size_before="6")
    if kind is Kind.UPGRADE:
        return Change(kind, names, release="trixie")
    return Change(kind, names[:1] if kind is Kind.REPLACE else names)
