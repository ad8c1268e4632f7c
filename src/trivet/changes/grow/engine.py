# SPDX-License-Identifier: GPL-3.0-or-later
"""Run, resume or abort a growth under the lease.

The first node alone has the lease and the journal until the others have agents. From then on a majority of all three
must grant the lease too, because other controllers count votes by the new inventory.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from trivet.changes.grow.backup import back_up
from trivet.changes.grow.inventory import first_node_only
from trivet.changes.grow.plan import ABORT_STEPS, ABORTABLE_STEPS, GrowPlan, GrowRequest, Step
from trivet.changes.grow.planner import check_machines, draft_plan, first_node_refusals
from trivet.changes.grow.steps import GrowSteps
from trivet.changes.rollout.change import GROW
from trivet.changes.rollout.rotations import raise_if_refused
from trivet.changes.run.base import Operation
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.events import RunStarted, lease_logger, progress_logger
from trivet.changes.run.journal import Journal, reconcile_journals, unfinished_changes
from trivet.changes.run.lease import Lease
from trivet.changes.run.steps import StepContext
from trivet.changes.scaling.journal import snapshot
from trivet.errors import ChangeHalted, ChangeStopped, InputError, LeaseHeld, TrivetError
from trivet.machines.remote import Nodes


@dataclass(slots=True)
class GrowReport:
    """The result of a growth, or of its abort.

    Attributes:
        journal: The path of the local copy.
        steps: Wall-clock seconds per step of this run.
    """

    plan: GrowPlan
    journal: Path
    aborted: bool = False
    seconds: float = 0.0
    steps: dict[str, float] = field(default_factory=dict)


class Growth(Operation):
    """Adds two nodes to an environment's only node."""

    def plan(self, request: GrowRequest) -> GrowPlan:
        """Return the plan, including any failed preconditions. Changes nothing."""
        plan = draft_plan(self._environment, request)
        with self._connected() as nodes:
            return check_machines(nodes, plan)

    def apply(self, plan: GrowPlan) -> GrowReport:
        raise_if_refused(plan)
        if plan.backup:
            with self._connected() as nodes:
                back_up(nodes, progress_logger(self._listener), self._stop)
        with self._connected() as nodes, self._lease(nodes, plan.purpose, take_over=False) as lease:
            # Another change may have begun between planning and acquiring the lease.
            raise_if_refused(replace(plan, refusals=tuple(first_node_refusals(nodes))))
            journal = Journal.begin(self._environment.label, self._owner, NodeJournals(nodes))
            line = plan.to_dict()
            line["change"]["command"] = self._command("--resume")
            journal.write("plan", majority=True, owner=self._owner, plan=line)
            journal.write("snapshot", **snapshot(nodes, "before"))
            return self._run(nodes, lease, journal, plan, plan.steps)

    def resume(self) -> GrowReport:
        with self._take_over("resume") as (nodes, lease, journal):
            if _steps(journal, "begin") & {*ABORT_STEPS}:
                raise InputError("an abort of this growth has begun", self._command("--abort"))
            plan, done = GrowPlan.from_dict(journal.plan), _steps(journal, "end")
            if Step.INSTALL in done and len(self._environment.nodes) == 1:
                raise InputError(
                    f"{self._environment.inventory} lacks the new nodes", "use the inventory that `trivet grow` edited"
                )
            journal.write("resumed", majority=True, owner=self._owner)
            return self._run(nodes, lease, journal, plan, [step for step in plan.steps if step not in done])

    def abort(self) -> GrowReport:
        with self._take_over("abort") as (nodes, lease, journal):
            if _steps(journal, "begin") - {*ABORTABLE_STEPS, *ABORT_STEPS}:
                raise InputError(
                    "this growth cannot be aborted any more: the new nodes may have votes", self._command("--resume")
                )
            journal.write("resumed", majority=True, owner=self._owner)
            return self._run(nodes, lease, journal, GrowPlan.from_dict(journal.plan), ABORT_STEPS)

    def _run(self, nodes: Nodes, lease: Lease, journal: Journal, plan: GrowPlan, todo: Sequence[Step]) -> GrowReport:
        report = GrowReport(plan, journal.path, aborted=todo == ABORT_STEPS)
        self._listener(RunStarted(journal.id, f"{'abort of the ' * report.aborted}{plan.purpose}", plan.to_dict()))
        steps = GrowSteps(nodes, plan, self._owner, progress_logger(self._listener))
        context, started = StepContext(lease, journal, self._listener, self._stop), time.monotonic()
        with ExitStack() as stack:
            for step in todo:
                with context.halting(lambda: list(plan.names)), self._explained(step, context.journal):
                    if context.lease is lease and step not in (Step.CREATE, Step.INSTALL, *ABORT_STEPS):
                        shared = stack.enter_context(self._lease(steps.nodes, plan.purpose, take_over=True))
                        context = replace(context, lease=shared, journal=self._share(steps.nodes, journal))
                with context.halting(lambda: list(plan.names)), self._explained(step, context.journal):
                    report.steps[step] = self._step(context, steps, step, plan)
            context.journal.write("snapshot", **snapshot(steps.nodes, "after"))
            report.seconds = time.monotonic() - started
            context.journal.write("aborted" if report.aborted else "done", seconds=round(report.seconds, 1))
        return report

    def _share(self, nodes: Nodes, journal: Journal) -> Journal:
        """Copy all journals to the new nodes, and return this one with three copies."""
        copies = NodeJournals(nodes)
        reconcile_journals(self._environment.label, copies)
        return Journal.reopen(self._environment.label, journal.id, copies)

    def _step(self, context: StepContext, steps: GrowSteps, step: Step, plan: GrowPlan) -> float:
        context.check_lease(step)
        if by := context.stopped_by():
            raise ChangeStopped(f"stopped by {by}")
        node, names = ", ".join(plan.names), list(plan.names)
        context.begin(step, node=node, majority=True, nodes=names)
        return context.do(step, partial(steps.apply, step), node=node, nodes=names)

    @contextmanager
    def _explained(self, step: Step, journal: Journal) -> Iterator[None]:
        """Add the step, and the ways to continue, to an error."""
        try:
            yield
        except TrivetError as error:
            can_abort = not _steps(journal, "begin") - {*ABORTABLE_STEPS}
            command = self._command("--abort" if step in ABORT_STEPS else "--resume" + ", or --abort" * can_abort)
            error_type = type(error) if isinstance(error, ChangeStopped | LeaseHeld) else ChangeHalted
            raise error_type(f"{step}: {error.message} (journal: {journal.id})", command) from error

    @contextmanager
    def _take_over(self, action: str) -> Iterator[tuple[Nodes, Lease, Journal]]:
        with self._connected() as nodes:
            first = nodes.of(first_node_only(self._environment))
            copies = NodeJournals(first)
            first.agent(self._environment.nodes[0], "lease", "show")
            self._unfinished(copies)
            with self._lease(first, f"{action}: growth", take_over=True) as lease:
                # Read again under the lease, in case another operator has finished it in the meantime.
                yield nodes, lease, Journal.reopen(self._environment.label, self._unfinished(copies), copies)

    def _unfinished(self, copies: NodeJournals) -> str:
        for item in unfinished_changes(copies):
            if item["change"].get("kind") == GROW:
                return str(item["id"])
        raise InputError(
            f"{self._environment.name} has no unfinished growth", f"trivet rollout history {self._environment.label}"
        )

    def _lease(self, nodes: Nodes, purpose: str, *, take_over: bool) -> Lease:
        return Lease(nodes, self._owner, purpose, take_over=take_over, log=lease_logger(self._listener))

    def _command(self, option: str) -> str:
        return f"trivet grow {self._environment.label} {option}"


def _steps(journal: Journal, kind: str) -> set[Step]:
    """Return the steps that have a journal line of this kind: ``begin`` or ``end``."""
    return {Step(line["step"]) for line in journal.lines if line["kind"] == kind}
