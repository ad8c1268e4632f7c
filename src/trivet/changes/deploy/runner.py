# SPDX-License-Identifier: GPL-3.0-or-later
"""Carries a deploy out under the lease, undoes what fails, and goes on with what was broken off."""

from __future__ import annotations

from dataclasses import replace

from trivet.changes.deploy.plan import (
    DEPLOY,
    ROLLBACK,
    DeployPlan,
    DeployProgress,
    DeployStep,
)
from trivet.changes.deploy.run import DeployContext, DeployReport, DeployRun
from trivet.changes.deploy.steps import DeploySteps
from trivet.changes.rollout.cluster_state import view_of
from trivet.changes.rollout.priorities import core_priorities
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.events import LeaseEvent, Listener, Noted, Progressed, RunStarted
from trivet.changes.run.journal import Journal, changes
from trivet.changes.run.lease import Lease
from trivet.changes.run.steps import StepContext, words
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeStopped, InputError, LeaseHeld
from trivet.machines.remote import Nodes, observe
from trivet.model import Environment
from trivet.node.agent.journal import OPEN_STATES


class DeployRunner:
    """Runs the deploys of one environment.

    Args:
        owner: of the lease, and of every flag that is set.
    """

    def __init__(
        self, environment: Environment, nodes: Nodes, owner: str, listener: Listener, stop: StopRequest
    ) -> None:
        self._environment, self._nodes = environment, nodes
        self._owner, self._listener, self._stop = owner, listener, stop

    def lease(self, purpose: str, *, patience: bool) -> Lease:
        """The lease of the environment, as a context."""
        return Lease(
            self._nodes,
            self._owner,
            purpose,
            patience=patience,
            at_once=True,
            tell=lambda text: self._listener(LeaseEvent(text)),
        )

    def open_journal(self) -> Journal | None:
        """The journal of the deploy that is not over."""
        copies = NodeJournals(self._nodes)
        for item in changes(copies.summaries()):
            if item["state"] in OPEN_STATES and item["change"].get("kind") in (DEPLOY, ROLLBACK):
                return Journal.reopened(self._environment.label, item["id"], copies)
        return None

    def begin(self, lease: Lease, plan: DeployPlan, work: DeployContext) -> DeployReport:
        """Carry a plan out, with a new journal."""
        if self._stop.by:
            raise ChangeStopped(f"stopped by {self._stop.by} before anything was touched")
        journal = Journal.begin(self._environment.label, self._owner, NodeJournals(self._nodes))
        journal.write("plan", majority=True, owner=self._owner, plan=plan.to_dict())
        return self._run(lease, journal, plan, work, list(plan.steps), held=None)

    def resume(self, lease: Lease, journal: Journal) -> DeployReport:
        """Go on from where a journal ends."""
        plan = _plan_of(journal)
        standing = DeployProgress.of(journal.lines)
        journal.write("resumed", majority=True, owner=self._owner)
        self._end_short_hold(standing)
        remaining = standing.remaining(plan.steps)
        if {DeployStep.SHIP, DeployStep.PREPARE} & set(remaining) and plan.kind == DEPLOY:
            # Nothing of it can be seen, and what it runs with is not in the journal, since it has secrets.
            self._undo(journal, plan, held=False)
            raise InputError(
                f"the {plan.purpose} had changed nothing yet, and was taken back",
                f"trivet deploy {self._environment.label} again",
            )
        return self._run(lease, journal, plan, DeployContext(), remaining, held=standing.held)

    def take_back(self, lease: Lease, journal: Journal) -> DeployReport:
        """Take a deploy that was broken off back."""
        plan, standing = _plan_of(journal), DeployProgress.of(journal.lines)
        journal.write("resumed", majority=True, owner=self._owner)
        self._end_short_hold(standing)
        if standing.may_be_undone or plan.before is None:
            if plan.before is None and not standing.may_be_undone:
                raise InputError(
                    "there is no release to go back to: this is the first one", f"trivet deploy {plan.label} --resume"
                )
            self._undo(journal, plan, held=bool(standing.held))
            return DeployReport(plan, journal.path)
        back = replace(
            plan,
            kind=ROLLBACK,
            instance=plan.before,
            release=plan.before.rpartition("-")[0],
            hold="never",
            before=plan.instance,
        )
        if standing.held:
            DeploySteps(self._environment, self._nodes, self._owner, self._tell).release()
        journal.write("rolled back", by=self._owner)
        return self.begin(lease, back, DeployContext())

    def _run(
        self,
        lease: Lease,
        journal: Journal,
        plan: DeployPlan,
        work: DeployContext,
        remaining: list[DeployStep],
        *,
        held: bool | None,
    ) -> DeployReport:
        self._listener(RunStarted(journal.id, plan.purpose, plan.to_dict()))
        under_way = StepContext(lease, journal, self._listener, self._stop)
        with core_priorities(self._environment).lower_runner_priority():
            steps = DeploySteps(self._environment, self._nodes, self._owner, self._tell)
            run = DeployRun(plan, work, under_way, steps, lambda: changes(NodeJournals(self._nodes).summaries()))
            run.held = held
            try:
                if not DeployProgress.of(journal.lines).ended:
                    journal.write("snapshot", **view_of(self._environment, observe(self._nodes)).to_line("before"))
                run.through(remaining)
            except BaseException as error:
                self._failed(journal, plan, run, error)
                raise
            after = steps.judged or observe(self._nodes)
            journal.write("snapshot", **view_of(self._environment, after).to_line("after"))
            report = run.report(journal.path)
            journal.write("done", seconds=round(report.seconds, 1), result=report.to_dict())
        if run.problem is not None:
            raise run.problem
        return report

    def _failed(self, journal: Journal, plan: DeployPlan, run: DeployRun, error: BaseException) -> None:
        """Undo what no customer has seen; else leave it to be gone on with. A runner that is killed gets here never.

        Without the lease nothing is undone: whoever has it by now may be at the same nodes.
        """
        why = words(error)
        if run.beyond_return or isinstance(error, LeaseHeld):
            journal.write("halted", error=why, remaining=list(plan.nodes))
            return
        self._undo(journal, plan, held=bool(run.held), error=why)

    def _undo(self, journal: Journal, plan: DeployPlan, *, held: bool, error: str = "taken back") -> None:
        """Have everything as it was before the deploy: the old release never stopped serving."""
        steps = DeploySteps(self._environment, self._nodes, self._owner, self._tell)
        if held:
            steps.release()
        steps.discard(plan.instance)
        steps.work()
        journal.write("run failed", error=error, by=self._owner)
        if wrong := steps.visit():
            text = f"W: the deploy was taken back, and customers get no page: {'; '.join(wrong[:3])}"
        else:
            text = f"the deploy was taken back: {plan.before or 'what served before'} goes on serving"
        self._listener(Noted(text))

    def _end_short_hold(self, standing: DeployProgress) -> None:
        if standing.is_extending:
            DeploySteps(self._environment, self._nodes, self._owner, self._tell).release()

    def _tell(self, node: str, text: str) -> None:
        self._listener(Progressed(node, text))


def _plan_of(journal: Journal) -> DeployPlan:
    return DeployPlan.from_dict(next(line for line in journal.lines if line["kind"] == "plan")["plan"])
