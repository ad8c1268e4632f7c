# SPDX-License-Identifier: GPL-3.0-or-later
"""The rollout planner and main loop.

Only one node is changed at a time, and each step is journaled before it starts. The next node starts only after a
fresh health check, and a node is stopped only after checking again that all others are in service.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

from trivet.changes.rollout.change import BRING_BACK_STEPS, GROW, Change, Kind, Step, adds_capacity, is_rolling
from trivet.changes.rollout.cluster import Cluster, Steps
from trivet.changes.rollout.cluster_state import ClusterState
from trivet.changes.rollout.plan import (
    Plan,
    Refusal,
    balancer_step_descriptions,
    describe_unfinished,
    expected_seconds,
)
from trivet.changes.rollout.progress import Progress
from trivet.changes.rollout.service_hooks import Upgrade, clients_text
from trivet.changes.rollout.single_node import with_outage
from trivet.changes.rollout.steps import enabled_hooks
from trivet.changes.run.events import Listener, Noted, Replanned, progress_logger
from trivet.changes.run.journal import Journal, StepTime, list_changes
from trivet.changes.run.lease import HeldLease
from trivet.changes.run.steps import StepContext
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeHalted, ChangeStopped, InputError, LeaseHeld, TrivetError
from trivet.machines.remote.local import is_this_machine
from trivet.model import Environment, labels
from trivet.model.size import SIZES, SMALLEST_NODE_MIB, matches_size, session_memory_mib, size_named
from trivet.node.agent.journal import OPEN_STATES
from trivet.node.common.wait import attempts
from trivet.node.specs.debian import RELEASES

# On a busy machine, collecting facts can time out briefly.
SETTLE_SECONDS = 90.0
POLL_SECONDS = 2.0
SERVING_CHECKS = 3
MAX_REASONS_SHOWN = 4


@dataclass(slots=True)
class RotationReport:
    """The result of a rollout. Durations are wall-clock seconds, and ``lines`` are the journal's lines."""

    plan: Plan
    journal: Path
    seconds: float = 0.0
    times: list[StepTime] = field(default_factory=list)
    lines: list[dict[str, Any]] = field(default_factory=list)


class Planner:
    """Plans a rollout against the current state of the cluster, without changing anything."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._environment = cluster.environment

    def plan(self, change: Change, recent: bool = False) -> Plan:
        """Return the plan and its failed preconditions. With ``recent``, the last health check may be reused."""
        history = list_changes(self._cluster.journals)
        # An unfinished rollout is refused whatever the health, so do not wait for its node to return.
        view = wait_until_settled(self._cluster, change, enough=lambda _view: bool(_unfinished(history)), recent=recent)
        actual_size = self._actual_size(view) if change.kind is Kind.RESIZE else None
        warnings = list(self._cluster.table_warnings())
        if actual_size:
            warnings.append(
                f"all nodes have size {actual_size}, but {self._environment.inventory} sets trivet_size "
                f"{self._environment.size}: a rollback would restore size {actual_size}"
            )
            change = replace(change, size_before=actual_size)
        refusals = list(self._refusals(change, view, history))
        if change.kind is Kind.UPGRADE:
            upgrade_issues = list(check_upgrade(self._environment, change.release, view.releases, view.php_packages))
            refusals += [item for item in upgrade_issues if isinstance(item, Refusal)]
            warnings += [item for item in upgrade_issues if isinstance(item, str)]
        if balancer := self._environment.balancer:
            wait_seconds = 2 * balancer.checks.notice_seconds * len(change.nodes)
            warnings.append(f"waiting for the balancer's health checks adds at least {wait_seconds} s")
        plan = Plan(
            self._environment.name,
            change,
            view.order(change.nodes),
            expected_seconds(item for item in history if item["change"].get("kind") == change.kind.value),
            tuple(refusals),
            tuple(warnings),
            balancer_step_descriptions(balancer),
        )
        return with_outage(plan) if len(self._environment.nodes) == 1 else plan

    def _actual_size(self, view: ClusterState) -> str | None:
        """Return the actual size of the machines if they all have one that differs from the inventory.

        With the providers ``command`` and ``aws`` the operator must update the inventory, and may have forgotten to.
        """
        machines = [(int(machine["vcpus"]), int(machine["memory_mib"])) for machine in view.machines.values()]
        for name in (self._environment.size, *SIZES):
            # The aws provider accepts only sizes that have an instance type in the inventory.
            with suppress(InputError):
                target = self._cluster.target(name)
                if machines and all(matches_size(cpus, memory_mib, target) for cpus, memory_mib in machines):
                    return name if name != self._environment.size else None
        return None

    def _refusals(self, change: Change, view: ClusterState, history: list[dict[str, Any]]) -> Iterator[Refusal]:
        environment, label = self._environment, self._environment.label
        if unfinished := _unfinished(history):
            yield Refusal(
                describe_unfinished(unfinished[0]),
                f"trivet rollout status {label}; then resume or abort, or roll a resize back",
            )
        for item in history:
            # A replacement joins with a vote, which is safe only once the growth has given the votes.
            is_safe = change.kind is Kind.REPLACE and "votes" in item.get("seconds", ())
            if item["state"] in OPEN_STATES and item["change"].get("kind") == GROW and not is_safe:
                yield Refusal(describe_unfinished(item), item["change"]["command"])
        if view.strangers:
            yield Refusal(
                f"the inventory changes a cluster-wide setting: {'; '.join(view.strangers[:MAX_REASONS_SHOWN])}; a "
                "rollout cannot apply this, because the other nodes would reject the first restarted node",
                "restore the old value in the inventory, or create a second environment and migrate to it",
            )
        replaced = change.nodes[0] if change.kind is Kind.REPLACE else None
        if mismatched := [name for name in self._cluster.foreign_agents() if name != replaced]:
            yield Refusal(
                f"the agent on {' and '.join(mismatched)} is from a different Trivet version than the controller",
                f"trivet converge {label}",
            )
        if reasons := view.blocking(replaced):
            yield Refusal(
                f"{environment.name} is not healthy, so no node can be taken out of service: "
                f"{'; '.join(reasons[:MAX_REASONS_SHOWN])}",
                f"trivet status {label}",
            )
        # These database clients have long-running locks or transactions.
        for name, clients in view.kept.items():
            if name in change.nodes:
                yield Refusal(
                    f"changing {name} would disconnect {clients_text(clients)}",
                    f"kill them (ssh {environment.node(name).address} mariadb-admin kill NUMBER) or wait, then retry",
                )
        if change.kind is Kind.RESIZE:
            # Sessions are never evicted, so the existing ones must fit into the new memory limit.
            limit_mib = session_memory_mib(self._cluster.target(change.size).memory_mib)
            for name, used in view.session_mib.items():
                if used > limit_mib:
                    yield Refusal(
                        f"size {change.size} allows {limit_mib} MiB for sessions, but they use {used} MiB on {name}"
                    )


def _unfinished(history: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the unfinished rollouts. Unfinished scaling does not count: replacing a node must remain possible."""
    return [item for item in history if item["state"] in OPEN_STATES and is_rolling(item["change"])]


def check_input(cluster: Cluster, change: Change) -> None:
    """Raise InputError for a change that is invalid regardless of the cluster's state. Contacts no node."""
    environment = cluster.environment
    if change.kind is Kind.REPLACE and environment.provider == "aws":
        raise InputError(
            "provider aws cannot replace a node: the new machine would get a different address",
            "replace the instance manually, keeping its private address, then run `trivet converge`",
        )
    if len(environment.nodes) == 1 and change.kind not in (Kind.RESTART, Kind.PATCH):
        raise InputError(
            f"{environment.name} has one node; a rollout needs three, so that two keep serving",
            "stop the machine, resize it, start it, then `trivet converge`: "
            "a single node cannot be resized without downtime"
            if change.kind is Kind.RESIZE
            else "trivet grow --help",
        )
    if change.reboot and len(environment.nodes) == 1 and is_this_machine(environment.nodes[0]):
        raise InputError(f"{environment.nodes[0].name} is this machine: its reboot would end this command", "reboot")
    _check_names(environment, change.nodes)
    if change.release and change.release not in RELEASES:
        raise InputError(f"the Debian release must be {' or '.join(RELEASES)}, not {change.release!r}")
    if change.kind is not Kind.RESIZE:
        return
    target = size_named(change.size)
    memory = cluster.target(change.size).memory_mib
    if memory < SMALLEST_NODE_MIB:
        raise InputError(
            f"size {target.name} gives a node {memory} MiB; the services need at least {SMALLEST_NODE_MIB} MiB"
        )


def _check_names(environment: Environment, names: tuple[str, ...]) -> None:
    service_nodes = [node.name for node in environment.nodes]
    for name in names:
        if environment.node(name).name not in service_nodes:
            raise InputError(
                f"{name} is a web node; rollouts do not apply to web nodes, so replace it instead",
                f"trivet web scale-out {environment.label} --web 1, "
                f"then trivet web scale-in {environment.label} --web 1",
            )
        if names.count(name) > 1:
            raise InputError(f"{name} is listed twice")


def check_upgrade(
    environment: Environment, release: str, releases: Mapping[str, str], php_packages: frozenset[str] = frozenset()
) -> Iterator[Refusal | str]:
    """Yield the failed preconditions of a rolling upgrade as refusals, and warnings as strings.

    Args:
        releases: codename of each node's Debian release.
        php_packages: packages that the retained application releases need.
    """
    order = list(RELEASES)
    if newer := [name for name, current in releases.items() if order.index(current) > order.index(release)]:
        yield Refusal(f"{' and '.join(newer)} {'have' if len(newer) > 1 else 'has'} a newer Debian than {release}")
        return
    if environment.web_nodes:
        yield Refusal(
            f"web nodes cannot be upgraded in place: {' and '.join(node.name for node in environment.web_nodes)} "
            "would keep the old Debian release",
            f"trivet web scale-in {environment.label} --web {len(environment.web_nodes)}, "
            "and trivet web scale-out afterwards",
        )
    before = RELEASES[min(releases.values(), key=order.index, default=release)]
    for hooks in enabled_hooks(environment).values():
        yield from hooks.judge_upgrade(Upgrade(environment, before, RELEASES[release], php_packages))
    yield "an upgrade cannot be rolled back: make sure that you have a verified backup"


def wait_until_settled(
    cluster: Cluster, change: Change, enough: Callable[[ClusterState], bool] = lambda view: False, recent: bool = False
) -> ClusterState:
    """Poll the cluster state while all problems are transient, for at most SETTLE_SECONDS.

    If the change adds capacity, repeated polls have an extended timeout.

    Args:
        enough: return as soon as this accepts the state.
        recent: allow a cached health check for the first poll.
    """
    for number, _ in enumerate(attempts(SETTLE_SECONDS, POLL_SECONDS)):
        view = cluster.view(extended_timeout=adds_capacity(change)) if number else cluster.view(recent)
        problems = view.verdict.problems
        if not problems or not all(item.may_pass for item in problems) or enough(view):
            break
    return view


class Engine:
    """Runs a rollout, from the start or from where its journal ends.

    Args:
        owner: id of this run, recorded with every flag that it sets.
        stop: checked before each step.
    """

    def __init__(
        self,
        cluster: Cluster,
        lease: HeldLease,
        journal: Journal,
        plan: Plan,
        owner: str,
        listener: Listener,
        stop: StopRequest,
    ) -> None:
        self._cluster = cluster
        self._environment = cluster.environment
        self._context = StepContext(lease, journal, listener, stop)
        self._journal = journal
        self._owner = owner
        self._listener = listener
        self._log = progress_logger(listener)
        self._stop = stop
        self._change = plan.change
        self.report = RotationReport(plan, journal.path, lines=journal.lines)

    def run(self, remaining: list[str], current: tuple[str, Step] | None = None) -> None:
        """Update the remaining nodes, starting with the node and step in ``current``.

        Raises:
            TrivetError: the rollout halted. The journal records where.
        """
        started = time.monotonic()
        remaining = list(remaining)
        with self.halting():
            if current is not None:
                self.update_node(*current)
                remaining.remove(current[0])
            while remaining:
                self._check_stop_request(None)
                name = self._next_node(remaining)
                self.update_node(name, Step.HAND_OVER)
                remaining.remove(name)
            if (setting := self._change.setting) and not self._cluster.record(*setting):
                self._listener(Noted(f"now set {setting[0]}: {setting[1]} in {self._environment.inventory}"))
            self._journal.write("snapshot", **self._cluster.view(recent=True).to_line("after"))
        self.report.seconds = time.monotonic() - started
        self._journal.write("done", seconds=round(self.report.seconds, 1))

    def halting(self) -> AbstractContextManager[None]:
        return self._context.halting(lambda: list(Progress.of(self._journal.lines).remaining))

    def _next_node(self, remaining: list[str]) -> str:
        """Choose the next node from the current roles, which move as nodes are updated. Halt if unhealthy."""
        # The plan or the previous node just ran a full health check, and another one runs before the stop step.
        view = wait_until_settled(self._cluster, self._change, recent=True)
        if reasons := view.blocking(remaining[0] if self._change.kind is Kind.REPLACE else None):
            raise ChangeHalted(
                f"{self._environment.name} is no longer healthy: {'; '.join(reasons[:MAX_REASONS_SHOWN])}",
                self._then_resume(f"trivet status {self._environment.label}"),
            )
        order = view.order(remaining)
        planned = next(node.name for node in self.report.plan.nodes if node.name in remaining)
        if order[0].name != planned:
            roles = next(node.reason for node in order if node.name == planned)
            reason = f"updating {order[0].name} before {planned}, which now {roles}"
            self._journal.write("replanned", reason=reason)
            self._listener(Replanned(reason))
        return order[0].name

    def update_node(self, name: str, first: Step) -> None:
        steps = self._cluster.steps(name, self._change, self._owner, partial(self._log, name))
        sequence = self._change.steps
        for step in sequence[sequence.index(first) :]:
            self._begin(steps, name, step)
            try:
                seconds = self._context.do(step.value, partial(steps.apply, step), node=name)
            except BaseException as error:
                # Undo the drain if possible, whatever the error.
                outcome = self._handle_failure(steps, name, step)
                if isinstance(error, TrivetError):
                    raise self._halt_error(error, name, step, outcome) from error
                raise
            self.report.times.append(StepTime(name, step.value, seconds))

    def _begin(self, steps: Steps, name: str, step: Step) -> None:
        try:
            self._context.check_lease(step.value, node=name)
            self._check_stop_request(name)
            # Check before a replacement too: on resume, the machine may hold the last copy of a lost node's data.
            if step is Step.STOP:
                self._check_others_serve(name, lambda view: view.stop_blockers(name))
            elif step is Step.REPLACE:
                self._check_others_serve(name, lambda view: view.not_serving(but=name))
            self._context.begin(step.value, node=name, majority=step not in BRING_BACK_STEPS)
        except LeaseHeld:
            raise
        except TrivetError as error:
            raise self._halt_error(error, name, step, self._handle_failure(steps, name, step)) from error

    def _check_stop_request(self, name: str | None) -> None:
        """Raise ChangeStopped if a stop was requested and this is a safe point.

        Safe points are between nodes and before a node's services stop. With ``at_once``, every step is one.
        """
        safe = name is None or not self._is_touched(name) or self._stop.at_once
        if safe and (by := self._context.stopped_by()):
            raise ChangeStopped(f"stopped by {by}", f"trivet rollout resume {self._environment.label}")

    def _check_others_serve(self, name: str, blockers: Callable[[ClusterState], list[str]]) -> None:
        """Halt if taking this node out would leave fewer than two nodes in service."""
        # One slow response must not halt a rollout whose node is already drained.
        for _ in range(SERVING_CHECKS):
            reasons = blockers(
                wait_until_settled(self._cluster, self._change, enough=lambda state: not blockers(state))
            )
            if not reasons:
                break
        else:
            raise ChangeHalted(
                f"cannot continue with {name} while another node is out of service: {'; '.join(reasons)}",
                f"trivet status {self._environment.label}",
            )

    def _is_touched(self, name: str) -> bool:
        """Return whether the node's services have been stopped during its update."""
        progress = Progress.of(self._journal.lines)
        return progress.current == name and progress.current_touched

    def _handle_failure(self, steps: Steps, name: str, step: Step) -> str:
        """Undo the drain if the node is untouched, and describe the state that the node is left in."""
        if self._is_touched(name):
            if step in (Step.UNDRAIN, Step.SOAK):
                self._journal.write("left in use", node=name, step=step.value)
                return "the node is back in service" if step is Step.SOAK else "the node may be back in service"
            self._journal.write("left drained", node=name)
            return "the node stays drained"
        if Progress.of(self._journal.lines).current != name:
            return "nothing was changed"
        try:
            self._context.check_lease(step.value, node=name)
            steps.undo_drain()
        except TrivetError as error:
            # Only log this error, so that it does not mask the original failure.
            self._journal.write("drain stands", node=name, error=error.message)
            self._log(name, f"the drain could not be undone: {error.message}")
            return "the drain could not be undone"
        self._journal.write("drain undone", node=name)
        return "the drain was undone, nothing was changed"

    def _halt_error(self, error: TrivetError, name: str, step: Step, outcome: str) -> TrivetError:
        error_type = type(error) if isinstance(error, ChangeStopped | LeaseHeld) else ChangeHalted
        command = error.next_command
        if not command:
            command = self._then_resume(f"trivet rollout status {self._environment.label}")
        elif "trivet rollout " not in command and not isinstance(error, LeaseHeld):
            command = self._then_resume(command)
        return error_type(
            f"{name}: {labels.label(step)}: {error.message} ({outcome}; journal: {self._journal.id})", command
        )

    def _then_resume(self, command: str) -> str:
        """Append the ways to finish the halted rollout to a next command."""
        alternative = "rollback" if self._change.kind is Kind.RESIZE else "abort"
        return f"{command}; then trivet rollout resume {self._environment.label}, or {alternative}"
