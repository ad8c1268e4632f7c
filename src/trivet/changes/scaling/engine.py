# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan and run a scale-out or scale-in under the lease.

Each node's progress is recorded before the steps that depend on it, so repeating the command resumes an interrupted
run. Whatever fails, the nodes that are in service keep serving.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from trivet.changes.rollout.cluster_state import describe_problems
from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.priorities import core_priorities
from trivet.changes.rollout.rotations import raise_if_refused
from trivet.changes.run.base import Operation
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.events import (
    Listener,
    Noted,
    RunStarted,
    ignore_event,
    lease_logger,
    progress_logger,
)
from trivet.changes.run.journal import Journal, unfinished_changes
from trivet.changes.run.lease import Lease
from trivet.changes.run.steps import StepContext
from trivet.changes.run.stop import StopRequest
from trivet.changes.scaling.journal import (
    find_completed_journal,
    open_journal,
    read_completed_plan,
    read_durations,
    rollout_refusals,
    snapshot,
)
from trivet.changes.scaling.plan import SCALE_IN, SCALE_OUT, InStep, OutStep, ScalePlan, plan_scale_in, plan_scale_out
from trivet.changes.scaling.record import Progress, WebHost, WebNodeRecord
from trivet.changes.scaling.steps import ScalingSteps
from trivet.errors import ChangeHalted, ChangeStopped, InputError, TrivetError
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.secrets import check_secrets
from trivet.machines.providers import provider_for
from trivet.machines.remote import Nodes, observe
from trivet.model import Environment, labels
from trivet.model.size import size_named
from trivet.node.common.wait import attempts

# The minimum for two PHP processes. The base role enforces the same limit.
MIN_WEB_NODE_MIB = 768
MAX_REASONS_SHOWN = 4
# On a busy machine, collecting facts can time out briefly.
SETTLE_SECONDS = 90.0
POLL_SECONDS = 2.0


@dataclass(slots=True)
class ScaleReport:
    """The result of a scale-out or scale-in.

    Attributes:
        journal: path of the local copy.
        steps: wall-clock seconds per step.
    """

    plan: ScalePlan
    journal: Path
    seconds: float = 0.0
    steps: dict[str, float] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class _RunContext:
    plan: ScalePlan
    record: WebNodeRecord
    under_way: StepContext
    nodes: Nodes
    report: ScaleReport


class _Scaling(Operation):
    def __init__(
        self,
        environment: Environment,
        count: int,
        *,
        listener: Listener = ignore_event,
        stop: StopRequest | None = None,
    ) -> None:
        super().__init__(environment, listener, stop)
        self._count = count

    def plan(self) -> ScalePlan:
        """Return the plan, including any failed preconditions. Changes nothing."""
        with self._connected() as nodes:
            plan, completed = self._pending_work(WebNodeRecord(self._environment), nodes)
        if completed:
            self._note_completed(plan)
        return plan

    def apply(self, shown: ScalePlan | None = None) -> ScaleReport:
        """Run the change. If it stops or halts, repeating the command resumes it.

        Args:
            shown: the plan that the operator confirmed. The change is refused if its nodes now differ.
        """
        with self._connected() as nodes:
            shown = shown or self._pending_work(WebNodeRecord(self._environment), nodes)[0]
            raise_if_refused(shown)
            with self._lease(nodes, shown) as lease, core_priorities(self._environment).lower_runner_priority():
                # The record or the inventory may have changed between planning and acquiring the lease.
                self._environment = self._reload_environment()
                record = WebNodeRecord(self._environment)
                plan, completed = self._pending_work(record, nodes)
                raise_if_refused(plan)
                if plan.names != shown.names:
                    raise InputError(
                        f"another run changed the web nodes: the planned {shown.purpose} would now be a {plan.purpose}",
                        f"{self._command()} --plan",
                    )
                if completed:
                    self._note_completed(plan)
                    return self._finish_completed(plan, record, completed, nodes)
                return self._execute(plan, record, lease, nodes)

    def _pending_work(self, record: WebNodeRecord, nodes: Nodes) -> tuple[ScalePlan, Journal | None]:
        """Return the remaining work, and the journal of an interrupted run that had completed all steps, if any."""
        copies = NodeJournals(nodes)
        journals = unfinished_changes(copies)
        blocking_rollouts = rollout_refusals(self._environment, journals)
        if completed := find_completed_journal(self._environment, journals, copies, self._command()):
            return replace(read_completed_plan(completed), refusals=blocking_rollouts), completed
        plan = self._build_plan(record)
        return replace(plan, refusals=blocking_rollouts or self._health_refusals(plan, nodes)), None

    def _note_completed(self, plan: ScalePlan) -> None:
        self._listener(Noted(f"nothing to do: an interrupted run had already completed the {plan.purpose}"))

    def _execute(self, plan: ScalePlan, record: WebNodeRecord, lease: Lease, nodes: Nodes) -> ScaleReport:
        journal, continued = open_journal(self._environment, NodeJournals(nodes), plan, self._owner, self._command())
        if not continued:
            journal.write("snapshot", **snapshot(nodes.of(self._environment), "before"))
        self._listener(_started_event(plan, journal))
        context = StepContext(lease, journal, self._listener, self._stop)
        run = _RunContext(plan, record, context, nodes, ScaleReport(plan, journal.path))
        with context.halting(lambda: list(plan.names)):
            started = time.monotonic()
            self._run(run)
            self._record_complete(record, plan.names)
            journal.write("snapshot", **snapshot(nodes.of(self._reload_environment()), "after"))
            run.report.seconds = time.monotonic() - started
            journal.write("done", seconds=round(run.report.seconds, 1))
        return run.report

    def _finish_completed(self, plan: ScalePlan, record: WebNodeRecord, journal: Journal, nodes: Nodes) -> ScaleReport:
        """Finish the record and journal of an interrupted run that had completed all steps."""
        seconds, steps = read_durations(journal)
        self._listener(_started_event(plan, journal))
        journal.write("resumed", majority=True, owner=self._owner)
        self._record_complete(record, plan.names)
        journal.write("snapshot", **snapshot(nodes.of(self._reload_environment()), "after"))
        journal.write("done", seconds=round(seconds, 1))
        return ScaleReport(plan, journal.path, seconds, steps)

    def _build_plan(self, record: WebNodeRecord) -> ScalePlan:
        raise NotImplementedError

    def _run(self, run: _RunContext) -> None:
        raise NotImplementedError

    def _record_complete(self, record: WebNodeRecord, names: tuple[str, ...]) -> None:
        """Record the change as complete. Idempotent."""
        raise NotImplementedError

    def _command(self) -> str:
        """Return the command that resumes this change."""
        raise NotImplementedError

    def _lease(self, nodes: Nodes, plan: ScalePlan) -> Lease:
        """Return the environment's lease. When resuming, it is taken over from the interrupted run."""
        return Lease(nodes, self._owner, plan.purpose, take_over=plan.continued, log=lease_logger(self._listener))

    def _reload_environment(self) -> Environment:
        return load_environment(str(self._environment.inventory))

    def _health_refusals(self, plan: ScalePlan, nodes: Nodes) -> tuple[Refusal, ...]:
        """Refuse an unhealthy environment. The nodes being added or removed may be broken."""
        current_nodes = nodes.of(self._environment)
        for number, _ in enumerate(attempts(SETTLE_SECONDS, POLL_SECONDS)):
            # Slow responses are the reason to scale out, so they do not block it.
            report = observe(current_nodes, extended_timeout=number > 0 and plan.kind == SCALE_OUT).verdict
            findings = [item for item in report.findings if item.node not in plan.names]
            findings = [item for item in findings if not (item.is_slow_page and plan.kind == SCALE_OUT)]
            reasons = describe_problems(findings)
            if not reasons or not all(item.may_pass for item in findings):
                break
        if not reasons:
            return ()
        details = "; ".join(reasons[:MAX_REASONS_SHOWN])
        return (
            Refusal(
                f"{self._environment.name} is not healthy, so web nodes cannot be added or removed: {details}",
                f"trivet status {self._environment.label}",
            ),
        )

    def _step(self, run: _RunContext, step: str, work: Callable[[ScalingSteps], None]) -> None:
        """Run one step against the current inventory. Raise ChangeHalted if it fails."""
        context, names = run.under_way, list(run.plan.names)
        outcome = f"(the other nodes keep serving; repeat the command to resume; journal: {context.journal.id})"
        context.check_lease(step)
        if by := context.stopped_by():
            raise ChangeStopped(f"stopped by {by} {outcome}", self._command())
        fields: dict[str, Any] = {"node": ", ".join(names), "nodes": names}
        context.begin(step, **fields)
        try:
            run.report.steps[step] = context.do(step, lambda: self._do(run, work), **fields)
        except TrivetError as error:
            raise ChangeHalted(f"{labels.label(step)}: {error.message} {outcome}", self._command()) from error

    def _do(self, run: _RunContext, work: Callable[[ScalingSteps], None]) -> None:
        environment = self._reload_environment()
        work(
            ScalingSteps(
                environment, run.nodes.of(environment), run.plan.names, self._owner, progress_logger(self._listener)
            )
        )


def _started_event(plan: ScalePlan, journal: Journal) -> RunStarted:
    suffix = " (resumed)" if plan.continued else ""
    return RunStarted(journal.id, f"{plan.purpose}{suffix}", plan.to_dict())


class ScaleOut(_Scaling):
    """Adds ``count`` web nodes.

    Args:
        size: size of the new machines. Defaults to the environment's size.
        given: addresses of existing hosts by name, to use instead of creating machines.
        stop: checked before each step.
    """

    def __init__(
        self,
        environment: Environment,
        count: int,
        *,
        size: str | None = None,
        given: Mapping[str, str] | None = None,
        listener: Listener = ignore_event,
        stop: StopRequest | None = None,
    ) -> None:
        super().__init__(environment, count, listener=listener, stop=stop)
        self._size = size or environment.size
        self._given = dict(given or {})

    def abort(self, plan: ScalePlan) -> None:
        """Close the journal of a failed scale-out whose machines were removed. An open one would block deploys."""
        with self._connected() as nodes, self._lease(nodes, plan):
            copies = NodeJournals(nodes)
            for item in unfinished_changes(copies):
                change = item["change"]
                if change.get("kind") == SCALE_OUT and set(change.get("nodes", ())) == set(plan.names):
                    Journal.reopen(self._environment.label, item["id"], copies).write("aborted", by=self._owner)

    def _build_plan(self, record: WebNodeRecord) -> ScalePlan:
        plan = plan_scale_out(self._environment, record, self._count, self._size, self._given)
        size_named(self._size)
        if not all(host.given for host in plan.nodes):
            memory = provider_for(self._environment).target(self._size).memory_mib
            if memory < MIN_WEB_NODE_MIB:
                raise InputError(
                    f"size {self._size} gives a web node {memory} MiB; it needs at least {MIN_WEB_NODE_MIB} MiB"
                )
        check_secrets(self._environment)
        return plan

    def _command(self) -> str:
        """Include all options: a run that was killed before recording its nodes needs them again."""
        argv = ["trivet", "web", SCALE_OUT, self._environment.label]
        if self._size != self._environment.size:
            argv += ["--size", self._size]
        for name, address in self._given.items():
            argv += ["--host", f"{name}={address}"]
        return " ".join([*argv, "--web", str(self._count)])

    def _run(self, run: _RunContext) -> None:
        plan, record = run.plan, run.record
        self._step(run, OutStep.CREATE, lambda steps: self._create(plan, record, steps))
        self._step(run, OutStep.ADMIT, lambda steps: steps.grant_access())
        self._step(run, OutStep.CONFIGURE, lambda steps: steps.configure())
        self._step(run, OutStep.GATE, lambda steps: steps.check_readiness())
        record.set_progress(plan.names, Progress.ENTERING)
        self._step(run, OutStep.ENTER, lambda steps: steps.enter())
        self._step(run, OutStep.VERDICT, lambda steps: steps.check_health(may_be_late=True))

    def _record_complete(self, record: WebNodeRecord, names: tuple[str, ...]) -> None:
        record.set_progress(names, Progress.SERVING)

    def _create(self, plan: ScalePlan, record: WebNodeRecord, steps: ScalingSteps) -> None:
        """Create or check each machine and record it immediately, since only recorded nodes can be removed again."""
        recorded = {host.name for host in record.hosts}
        steps.check_given_hosts([host for host in plan.nodes if host.given and host.name not in recorded])
        taken = {node.address: node.name for node in self._environment.machines} | dict.fromkeys(
            self._environment.public_addresses, "a gateway"
        )
        for host in plan.nodes:
            address = host.address if host.given else steps.make(host.name, self._size)
            _check_address(host, address, taken)
            record.add([replace(host, address=address)])
            taken[address] = host.name


def _check_address(host: WebHost, address: str, taken: Mapping[str, str]) -> None:
    """Halt if the address is in use or differs from the recorded one, to which peers may have granted access.

    Args:
        taken: the owner of each address in use.
    """
    if taken.get(address, host.name) != host.name:
        raise ChangeHalted(
            f"{host.name} was assigned {address}, which is the address of {taken[address]}; "
            "its machine was not recorded: delete it at the provider"
        )
    if host.address not in ("", address):
        raise ChangeHalted(
            f"{host.name} is recorded with the address {host.address}, but its machine now has {address}; "
            "remove it with a scale-in"
        )


class ScaleIn(_Scaling):
    """Removes ``count`` web nodes."""

    def _build_plan(self, record: WebNodeRecord) -> ScalePlan:
        check_secrets(self._environment)
        return plan_scale_in(self._environment, record, self._count)

    def _command(self) -> str:
        return f"trivet web {SCALE_IN} {self._environment.label} --web {self._count}"

    def _run(self, run: _RunContext) -> None:
        plan, record = run.plan, run.record
        # Marking a joining or leaving node as draining would add it to the proxies again.
        in_proxies = [host.name for host in plan.nodes if host.progress not in (Progress.JOINING, Progress.LEAVING)]
        if in_proxies:
            record.set_progress(in_proxies, Progress.DRAINING)
            self._step(run, InStep.DRAIN, lambda steps: steps.drain())
        record.set_progress(plan.names, Progress.LEAVING)
        self._step(run, InStep.LEAVE, lambda steps: steps.update_proxies())
        self._step(run, InStep.REMOVE, lambda steps: steps.remove(plan.nodes))
        self._step(run, InStep.FORGET, lambda steps: steps.update_members())
        self._step(run, InStep.VERDICT, lambda steps: steps.check_health())

    def _record_complete(self, record: WebNodeRecord, names: tuple[str, ...]) -> None:
        record.remove(names)
