# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a deploy under the lease, undo a failed one, and resume or revert an interrupted one."""

from __future__ import annotations

from dataclasses import replace

from trivet.changes.deploy.plan import DEPLOY, ROLLBACK, DeployPlan, DeployProgress, DeployStep
from trivet.changes.deploy.run import DeployContext, DeployReport, DeployRun
from trivet.changes.deploy.steps import DeploySteps
from trivet.changes.rollout.cluster_state import build_cluster_state
from trivet.changes.rollout.priorities import core_priorities
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.events import Listener, Noted, RunStarted, progress_logger
from trivet.changes.run.journal import Journal, list_changes
from trivet.changes.run.lease import Lease
from trivet.changes.run.steps import StepContext, error_text
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeStopped, InputError, LeaseHeld
from trivet.machines.remote import Nodes, observe
from trivet.model import Environment


class DeployRunner:
    """Runs the deploys of one environment. ``owner`` owns the lease and every flag that is set."""

    def __init__(
        self, environment: Environment, nodes: Nodes, owner: str, listener: Listener, stop: StopRequest
    ) -> None:
        self._environment, self._nodes = environment, nodes
        self._owner, self._listener, self._stop = owner, listener, stop

    def begin(self, lease: Lease, plan: DeployPlan, inputs: DeployContext) -> DeployReport:
        """Run a plan with a new journal."""
        if self._stop.by:
            raise ChangeStopped(f"stopped by {self._stop.by} before anything was changed")
        journal = Journal.begin(self._environment.label, self._owner, NodeJournals(self._nodes))
        journal.write("plan", majority=True, owner=self._owner, plan=plan.to_dict())
        return self._run(lease, journal, plan, inputs, list(plan.steps), held=None)

    def resume(self, lease: Lease, journal: Journal) -> DeployReport:
        plan, progress = self._reopen(journal)
        remaining = progress.remaining(plan.steps)
        if {DeployStep.SHIP, DeployStep.PREPARE} & set(remaining) and plan.kind == DEPLOY:
            # The configuration contains secrets and is not in the journal. Nothing is visible yet, so undo the deploy.
            self._undo(journal, plan, held=False)
            raise InputError(
                f"cannot resume the {plan.purpose}: it had not changed anything yet and has been undone",
                f"trivet deploy {self._environment.label} again",
            )
        return self._run(lease, journal, plan, DeployContext(), remaining, held=progress.held)

    def revert(self, lease: Lease, journal: Journal) -> DeployReport:
        plan, progress = self._reopen(journal)
        if progress.may_be_undone:
            self._undo(journal, plan, held=bool(progress.held))
            return DeployReport(plan, journal.path)
        if plan.before is None:
            raise InputError("cannot roll back: this is the first release", f"trivet deploy {plan.label} --resume")
        rollback_plan = replace(
            plan,
            kind=ROLLBACK,
            instance=plan.before,
            release=plan.before.rpartition("-")[0],
            hold="never",
            before=plan.instance,
        )
        if progress.held:
            self._steps().release()
        journal.write("rolled back", by=self._owner)
        return self.begin(lease, rollback_plan, DeployContext())

    def _run(
        self,
        lease: Lease,
        journal: Journal,
        plan: DeployPlan,
        inputs: DeployContext,
        remaining: list[DeployStep],
        *,
        held: bool | None,
    ) -> DeployReport:
        self._listener(RunStarted(journal.id, plan.purpose, plan.to_dict()))
        context = StepContext(lease, journal, self._listener, self._stop)
        with core_priorities(self._environment).lower_runner_priority():
            steps = self._steps()
            run = DeployRun(plan, inputs, context, steps, lambda: list_changes(NodeJournals(self._nodes)))
            run.held = held
            try:
                if not DeployProgress.of(journal.lines).ended:
                    journal.write(
                        "snapshot", **build_cluster_state(self._environment, observe(self._nodes)).to_line("before")
                    )
                run.run_steps(remaining)
            except BaseException as error:
                self._handle_failure(journal, plan, run, error)
                raise
            after = steps.last_observation or observe(self._nodes)
            journal.write("snapshot", **build_cluster_state(self._environment, after).to_line("after"))
            report = run.report(journal.path)
            # A resumed run does not know whether the post-deploy hook succeeded.
            result = {**report.to_dict(), "complete": run.problem is None and remaining == list(plan.steps)}
            journal.write("done", seconds=round(report.seconds, 1), result=result)
        if run.problem is not None:
            raise run.problem
        return report

    def _handle_failure(self, journal: Journal, plan: DeployPlan, run: DeployRun, error: BaseException) -> None:
        """Undo a failed deploy that users have not seen, or else record it as halted.

        Nothing is undone without the lease, since its new holder may be working on the same nodes.
        """
        message = error_text(error)
        if run.past_point_of_no_return or isinstance(error, LeaseHeld):
            journal.write("halted", error=message, remaining=list(plan.nodes))
            return
        self._undo(journal, plan, held=bool(run.held), error=message)

    def _undo(self, journal: Journal, plan: DeployPlan, *, held: bool, error: str = "undone") -> None:
        """Restore the state before the deploy. The old release has stayed active throughout."""
        steps = self._steps()
        if held:
            steps.release()
        steps.discard(plan.instance)
        steps.start_workers()
        journal.write("run failed", error=error, by=self._owner)
        if problems := steps.request_pages():
            text = f"W: the deploy was undone, but pages are failing: {'; '.join(problems[:3])}"
        else:
            text = f"the deploy was undone: {plan.before or 'the previous release'} is still active"
        self._listener(Noted(text))

    def _reopen(self, journal: Journal) -> tuple[DeployPlan, DeployProgress]:
        """Take over an interrupted deploy, and end the short hold that it may have left."""
        plan, progress = DeployPlan.from_dict(journal.plan), DeployProgress.of(journal.lines)
        journal.write("resumed", majority=True, owner=self._owner)
        if progress.is_extending:
            self._steps().release()
        return plan, progress

    def _steps(self) -> DeploySteps:
        return DeploySteps(self._environment, self._nodes, self._owner, progress_logger(self._listener))
