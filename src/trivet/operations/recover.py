# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the agents' repairs from the controller, under the environment's lease.

Problems and repairs are computed for each node with the agents' own code (:mod:`trivet.node.agent.repair`). A recovery
therefore does only what the agents' rules allow, and works even if the agents' repair service is not running.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any

from trivet.changes.run.tracked_run import TrackedRun, track_run
from trivet.errors import InputError, RemoteError, TrivetError
from trivet.machines.remote import Nodes, observe
from trivet.model import Environment, Node
from trivet.node.agent.repair import Decision, IncidentEvent, Memory, Policy, decide, is_suppressed, repair_leader
from trivet.node.agent.symptoms import symptoms
from trivet.node.common.symptom import RepairAction, Symptom, View
from trivet.node.health.config import Member, NodeConfig
from trivet.node.health.facts import NodeFacts, Unreachable
from trivet.node.services.database.election import MemberReport, elect
from trivet.node.specs import deprecated
from trivet.operations.serializable import Serializable

SERVICES = ("database", "redis", "search", "files")
"""The services that can be selected, as they are named in a health report."""
REPORT_TIMEOUT_SECONDS = 20.0
REPAIR_TIMEOUT_SECONDS = 960.0
"""MariaDB may take 15 minutes to stop or start."""
CHECK_INTERVAL_SECONDS = 3.0
TOTAL_SECONDS = 1800.0
IDLE_CHECKS = 2
"""The number of consecutive checks with nothing to repair or wait for that end a recovery."""
STALLED_SECONDS = 150.0
"""The time without a repair that ends a recovery. It must exceed the delay between attempts."""

Log = Callable[[str], None]


@dataclass(frozen=True, slots=True)
class Repair:
    """A problem on a node, and its repair.

    Attributes:
        order: The agent command that repairs it; None if an operator must decide or another node acts first.
        next_command: The command for the operator to run.
    """

    node: str
    service: str
    reason: str
    order: tuple[str, ...] | None
    next_command: str | None
    waits: bool


@dataclass(frozen=True, slots=True)
class RecoveryPlan(Serializable):
    """The current problems and their repairs.

    Attributes:
        silent: The error of each unreachable node.
        election: The outcome, reason and evidence of the Galera election, if there is no primary component.
    """

    environment: str
    steps: tuple[Repair, ...]
    silent: dict[str, str]
    election: dict[str, Any] | None


@dataclass(frozen=True, slots=True)
class Recovery(Serializable):
    """The result of a recovery.

    Attributes:
        done: The output of each repair, in order.
        left: The remaining problems, which need an operator.
        states: The final health of each selected service.
    """

    done: tuple[str, ...]
    left: tuple[Repair, ...]
    states: dict[str, str]


def plan(environment: Environment, service: str | None) -> RecoveryPlan:
    """Return what a recovery of one service, or of all for None, would do. Changes nothing."""
    selected = selected_services(service)
    with Nodes(environment) as nodes:
        snapshot = _take_snapshot(nodes)
    steps = _repairs(snapshot, selected)
    members = members_of(environment)
    outage = "database" in selected and len(members) > 1 and not any(item.primary for item in snapshot.reports.values())
    election = asdict(elect(members, snapshot.reports)) if outage else None
    return RecoveryPlan(environment.label, steps, snapshot.silent, election)


def recover(environment: Environment, service: str | None, *, tell: Log = lambda text: None) -> Recovery:
    """Apply repairs until the rules allow no more.

    Raises:
        LeaseHeld: Another run holds the lease.
        TrivetError: A repair failed, or the recovery timed out.
    """
    selected = selected_services(service)
    purpose = f"recover {service or 'all services'}"
    with Nodes(environment) as nodes, track_run(nodes, "recover", purpose) as run:
        recovery = _RecoveryRun(nodes, selected, run, tell).run()
        run.result = {"done": list(recovery.done), "states": recovery.states}
        run.failure = "; ".join(step.reason for step in recovery.left)
        return recovery


def selected_services(service: str | None) -> frozenset[str]:
    """Return the services that a command-line argument selects; all of them for None."""
    if service is None:
        return frozenset({*SERVICES, "web", "gateway"})
    service = deprecated.SERVICE_NAMES.get(service, service)
    if service not in SERVICES:
        raise InputError(f"cannot recover {service!r}: specify one of {', '.join(SERVICES)}, or omit it for all")
    return frozenset({service})


def members_of(environment: Environment) -> tuple[Member, ...]:
    return tuple(Member(node.name, node.node_id, node.address) for node in environment.nodes)


@dataclass(frozen=True, slots=True)
class _Snapshot:
    views: dict[str, View]
    reports: dict[str, MemberReport]
    silent: dict[str, str]
    states: Mapping[str, str]


def _take_snapshot(nodes: Nodes) -> _Snapshot:
    """Collect the view that each member's agent would have now."""
    environment = nodes.environment
    observation = observe(nodes)
    reports = _galera_reports(nodes, environment.nodes)
    unreachable = {name: item.reason for name, item in observation.facts.items() if isinstance(item, Unreachable)}
    members = members_of(environment)
    # Ignore a pause: operators pause the agents in order to run a recovery themselves.
    member_facts = {
        member.name: replace(facts, host=replace(facts.host, pause=None))
        for member in members
        if isinstance(facts := observation.facts.get(member.name), NodeFacts)
    }
    views = {}
    for member in members:
        if member.name not in member_facts:
            continue
        config = NodeConfig(
            environment.name, member.name, member.node_id, member.address, "", members, terms=environment.terms
        )
        peers = {name: item for name, item in member_facts.items() if name != member.name}
        views[member.name] = View(config, member_facts[member.name], peers, reports)
    states = {service: str(observation.verdict.of(service)) for service in selected_services(None)}
    return _Snapshot(views, reports, unreachable, states)


def _galera_reports(nodes: Nodes, members: Iterable[Node]) -> dict[str, MemberReport]:
    reports = {}
    for result in nodes.run_on(members, ["trivet-agent", "database", "report"], timeout=REPORT_TIMEOUT_SECONDS):
        try:
            reports[result.node] = MemberReport.from_dict(json.loads(result.output))
        except (ValueError, TypeError):
            continue  # A member without a report is missing from the election, which then refuses to decide.
    return reports


def _repairs(snapshot: _Snapshot, selected: frozenset[str]) -> tuple[Repair, ...]:
    return tuple(
        _repair_for(view, symptom)
        for view in snapshot.views.values()
        for symptom in symptoms(view)
        if symptom.service in selected and not is_suppressed(view, symptom)
    )


def _repair_for(view: View, symptom: Symptom) -> Repair:
    is_responsible = not symptom.cluster_wide or symptom.each_its_part or repair_leader(view) == view.config.name
    return Repair(
        node=view.config.name,
        service=symptom.service,
        reason=symptom.reason,
        order=repair_command(symptom.remedy) if symptom.remedy is not None and is_responsible else None,
        next_command=symptom.next_command,
        waits=symptom.waits or not is_responsible,
    )


def repair_command(remedy: RepairAction) -> tuple[str, ...]:
    """Return the ``trivet-agent`` arguments that apply a repair."""
    return ("repair", remedy.kind, *remedy.arguments)


class _RecoveryRun:
    def __init__(self, nodes: Nodes, selected: frozenset[str], run: TrackedRun, tell: Log) -> None:
        self._nodes = nodes
        self._selected = selected
        self._lease = run.lease
        self._log = tell
        self._owner = run.owner
        self._memory: dict[str, Memory] = {}
        self._done: list[str] = []
        self._policy = Policy(attempts=3, services=selected, lease_owner=self._owner, boot=0.0)

    def run(self) -> Recovery:
        deadline = time.monotonic() + TOTAL_SECONDS
        acted_at, idle_checks = time.monotonic(), 0
        while True:
            snapshot = _take_snapshot(self._nodes)
            acted_at = time.monotonic() if self._apply_repairs(snapshot) else acted_at
            remaining = _repairs(snapshot, self._selected)
            idle_checks = 0 if any(step.order or step.waits for step in remaining) else idle_checks + 1
            if idle_checks >= IDLE_CHECKS or time.monotonic() - acted_at > STALLED_SECONDS:
                states = {name: snapshot.states[name] for name in sorted(self._selected)}
                return Recovery(tuple(self._done), remaining, states)
            if time.monotonic() > deadline:
                raise TrivetError(
                    f"timed out after {TOTAL_SECONDS / 60:.0f} min: {'; '.join(step.reason for step in remaining)}",
                    f"trivet status {self._nodes.environment.label}",
                )
            time.sleep(CHECK_INTERVAL_SECONDS)

    def _apply_repairs(self, snapshot: _Snapshot) -> bool:
        """Apply the repairs that each member's agent would apply. Return whether there were any."""
        decisions = {
            name: decide(view, self._memory.get(name, {}), time.monotonic(), self._policy)
            for name, view in snapshot.views.items()
        }
        self._check_can_continue(decisions)
        acted = False
        for name, decision in decisions.items():
            self._memory[name] = decision.memory
            for action in decision.actions:
                if action.symptom.remedy is not None:
                    self._run_repair(self._nodes.environment.node(name), action.symptom, action.symptom.remedy)
                    acted = True
            if any(action.needs_lease for action in decision.actions):
                return True  # The repaired service must be back before the next node is changed.
        return acted

    def _check_can_continue(self, decisions: Mapping[str, Decision]) -> None:
        """Raise TrivetError if repairs are withheld on every node, or if a repair has used up its attempts."""
        label = self._nodes.environment.label
        held_back = {name: decision.held_back for name, decision in decisions.items() if decision.held_back}
        messages = [f"skipping {name}: {reason}" for name, reason in held_back.items()]
        if len(held_back) == len(decisions):
            raise TrivetError("; ".join(messages) or "no node is reachable", f"trivet lock clean {label} --plan")
        for message in messages:
            if message not in self._done:
                self._done.append(message)
                self._log(message)
        for name, decision in decisions.items():
            for notice in decision.notices:
                if notice.news is IncidentEvent.GAVE_UP:
                    message = f"{name}: {notice.symptom.reason}; gave up after {notice.attempts} attempts"
                    raise TrivetError(message, f"trivet activity events {label}")

    def _run_repair(self, node: Node, symptom: Symptom, remedy: RepairAction) -> None:
        self._lease.check()
        self._log(f"{node.name}: {symptom.reason.splitlines()[0]}")
        try:
            outcome = self._nodes.agent(
                node, *repair_command(remedy), "--owner", self._owner, timeout=REPAIR_TIMEOUT_SECONDS
            )["did"]
        except RemoteError as error:
            outcome = f"failed: {error.message}"
        self._done.append(f"{node.name}: {outcome}")
        self._log(self._done[-1])
