# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout actions: plan, apply, resume, abort, roll back, status and history."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from types import TracebackType
from typing import Any

from trivet.changes.report import ReportFiles
from trivet.changes.rollout.change import Change, Step, is_rolling
from trivet.changes.rollout.cluster import Cluster, LiveCluster, Steps
from trivet.changes.rollout.cluster_state import ClusterState
from trivet.changes.rollout.engine import Engine, Planner, RotationReport, check_input
from trivet.changes.rollout.plan import HasRefusals, Plan, PlannedNode, balancer_step_descriptions
from trivet.changes.rollout.progress import Progress, progress_of
from trivet.changes.run.events import (
    Listener,
    Progressed,
    Replanned,
    RunStarted,
    ignore_event,
    lease_logger,
)
from trivet.changes.run.journal import (
    Journal,
    list_changes,
    reconcile_journals,
    unclosed_rolled_back,
    unfinished_changes,
)
from trivet.changes.run.lease import HeldLease, run_owner
from trivet.changes.run.report import write_journal_report
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeHalted, ChangeStopped, InputError
from trivet.model import Environment
from trivet.node.agent.journal import OPEN_STATES


def raise_if_refused(plan: HasRefusals) -> None:
    """Raise InputError if the plan has failed preconditions, listing all of them and the fix for the first."""
    if plan.refusals:
        raise InputError("; ".join(item.reason for item in plan.refusals), plan.refusals[0].next_command)


def _check_packages(cluster: Cluster, change: Change) -> None:
    """Check that apt can install what the change needs, before any node is taken out of service."""
    if change.needs_packages:
        cluster.check_packages()
    if change.release:
        cluster.check_upgrade(change.nodes, change.release)


class Rotations:
    """The rollouts of an environment.

    Args:
        listener: receives the events of a rollout.
        stop: set by a signal handler to stop a rollout.
        connect: opens the cluster. Tests pass a simulated one.
    """

    def __init__(
        self,
        environment: Environment,
        listener: Listener = ignore_event,
        stop: StopRequest | None = None,
        connect: Callable[[Environment], AbstractContextManager[Cluster]] = LiveCluster,
    ) -> None:
        self._environment = environment
        self._listener = listener
        self._stop = stop or StopRequest()
        self._connect = connect
        self._owner = run_owner()
        self._stack = ExitStack()
        self._open: Cluster | None = None

    def __enter__(self) -> Rotations:
        """Open one cluster connection for all actions in the context. Otherwise each action opens its own."""
        self._open = self._stack.enter_context(self._connect(self._environment))
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._open = None
        self._stack.close()

    def bound(self, listener: Listener, stop: StopRequest) -> Rotations:
        """Return a copy that shares the cluster connection but has another listener and stop request."""
        other = Rotations(self._environment, listener, stop, self._connect)
        other._open = self._open
        return other

    def _opened(self) -> AbstractContextManager[Cluster]:
        return self._connect(self._environment) if self._open is None else nullcontext(self._open)

    def plan(self, change: Change) -> Plan:
        """Return the plan of a change, including any failed preconditions. Changes nothing.

        Raises:
            TrivetError: the change is invalid.
        """
        with self._opened() as cluster:
            check_input(cluster, change)
            _check_packages(cluster, change)
            return Planner(cluster).plan(change)

    def apply(self, change: Change, shown: Plan | None = None) -> RotationReport:
        """Run a rollout.

        Args:
            shown: the plan that the operator confirmed. Any differences from it are reported before the first step.

        Raises:
            TrivetError: a precondition failed, or the rollout halted. The journal records where.
        """
        with self._opened() as cluster:
            check_input(cluster, change)
            cluster.check(change.needs_machines, change.size)
            cluster.check_new(change.new_machines)
            if shown is None:
                _check_packages(cluster, change)
            with cluster.attended():
                plan = shown or self._checked_plan(cluster, change, None)
                raise_if_refused(plan)
                with self._lease(cluster, change.purpose) as lease:
                    # Another change may have completed between planning and acquiring the lease.
                    return self._begin(cluster, lease, self._checked_plan(cluster, change, plan))

    def resume(self) -> RotationReport:
        """Resume the interrupted rollout from where its journal ends.

        Raises:
            TrivetError: there is none, its runner is still alive, or it halts again.
        """
        with self._take_over("resume") as (cluster, lease, journal, progress):
            view = cluster.view()
            name = progress.current
            current = None if name is None else (name, progress.resume_at(serves=name not in view.out_of_service))
            engine = self._reopen(cluster, lease, journal)
            engine.run(list(progress.remaining), current)
            if progress.change.rolls_back:
                self._close(cluster, progress.change.rolls_back, "rolled back")
            return engine.report

    def abort(self) -> RotationReport:
        """End the interrupted rollout, and bring its current node back into service as it is.

        Aborting a rollback also ends the rollout that it was reverting.

        Raises:
            TrivetError: there is none, its runner is still alive, or the node does not recover.
        """
        with self._take_over("abort") as (cluster, lease, journal, progress):
            engine = self._reopen(cluster, lease, journal)
            if progress.current is not None:
                self._bring_back(cluster, engine, progress, progress.current)
            journal.write("snapshot", **cluster.view().to_line("after"))
            journal.write("aborted", by=self._owner, finished=list(progress.finished))
            if progress.change.rolls_back:
                self._close(cluster, progress.change.rolls_back, "aborted")
            return engine.report

    def rollback(self) -> RotationReport:
        """Revert the interrupted rollout on every node that it has changed.

        Raises:
            TrivetError: there is none, it is not a resize, or the rollback halts.
        """
        with self._take_over("roll back") as (cluster, lease, journal, progress):
            change = progress.change.rolled_back(journal.id, progress.touched)
            if progress.current is not None and not progress.current_touched:
                self._steps(cluster, progress.current, change).undo_drain()
            if not change.nodes:
                journal.write("rolled back", by=self._owner)
                return RotationReport(self._read_plan(journal), journal.path, lines=journal.lines)
            current = self._rollback_start(progress, cluster.view())
            nodes = tuple(PlannedNode(name, "was changed") for name in change.nodes)
            plan = Plan(
                self._environment.name, change, nodes, words=balancer_step_descriptions(self._environment.balancer)
            )
            report = self._begin(cluster, lease, plan, current)
            journal.write("rolled back", by=self._owner, journal=report.journal.stem)
            return report

    def status(self) -> dict[str, Any]:
        """Return the unfinished change, or else the latest one, or ``{}`` if there is none.

        The keys are those of ``trivet-agent journal list``, plus finished, current, step, remaining, held_by and lines.
        """
        with self._opened() as cluster:
            summaries = list_changes(cluster.journals)
            if not summaries:
                return {}
            # Other kinds of change are reported too, but an unfinished rollout takes precedence.
            unfinished = [item for item in summaries if item["state"] in OPEN_STATES]
            chosen = min(unfinished or summaries[:1], key=lambda item: not is_rolling(item["change"]))
            journal = self._journal(cluster, chosen["id"])
            return {
                **chosen,
                **progress_of(chosen["change"], journal.lines),
                "held_by": cluster.lease_holder(),
                "lines": journal.lines,
            }

    def check_open(self) -> None:
        """Raise InputError if there is no rollout to resume, abort or roll back."""
        with self._opened() as cluster:
            self._unfinished_rollout(cluster)

    def history(self) -> list[dict[str, Any]]:
        """Return summaries of all changes recorded on the nodes, newest first."""
        with self._opened() as cluster:
            return list_changes(cluster.journals)

    def behind(self, release: str) -> tuple[str, ...]:
        """Return the names of the nodes that do not run this Debian release yet."""
        with self._opened() as cluster:
            releases = cluster.view().releases
            return tuple(node.name for node in self._environment.nodes if releases.get(node.name) != release)

    def pending_restart(self) -> tuple[str, ...]:
        """Return the names of the nodes that need a restart to apply changed configuration."""
        with self._opened() as cluster:
            pending = cluster.view().pending
            return tuple(node.name for node in self._environment.nodes if pending.get(node.name))

    def report(self, journal: str = "") -> ReportFiles:
        """Write a change's report from the nodes' journals, even if another controller ran the change.

        Args:
            journal: the journal id. Defaults to the latest change.

        Raises:
            TrivetError: there is no such journal, or the files cannot be written.
        """
        with self._opened() as cluster:
            known = [item["id"] for item in list_changes(cluster.journals)]
            if not known or (journal and journal not in known):
                raise InputError(
                    f"{self._environment.name} has no journal {journal}".rstrip(),
                    f"trivet rollout history {self._environment.label}",
                )
            reopened = self._journal(cluster, journal or known[0])
            return write_journal_report(self._environment.label, reopened.id)

    def request_stop(self) -> str:
        """Ask the running change to stop at its next safe point, and return its journal id.

        Raises:
            TrivetError: there is no unfinished change, or no node stored the request.
        """
        with self._opened() as cluster:
            # The running change has the latest journal line. It may be a scale-out, which also stops between steps.
            chosen = max(self._unfinished_changes(cluster), key=lambda item: item["last"] or 0.0)
            cluster.journals.request_stop(chosen["id"], self._owner)
            return str(chosen["id"])

    def _checked_plan(self, cluster: Cluster, change: Change, shown: Plan | None) -> Plan:
        plan = Planner(cluster).plan(change, recent=True)
        raise_if_refused(plan)
        for difference in plan.differences(shown) if shown else ():
            self._listener(Replanned(difference))
        return plan

    def _begin(
        self,
        cluster: Cluster,
        lease: HeldLease,
        plan: Plan,
        current: tuple[str, Step] | None = None,
    ) -> RotationReport:
        if self._stop.by:
            raise ChangeStopped(f"stopped by {self._stop.by} before anything was changed")
        reconcile_journals(self._environment.label, cluster.journals)
        for journal_id in unclosed_rolled_back(cluster.journals.summaries()):
            self._close(cluster, journal_id, "rolled back")
        journal = Journal.begin(self._environment.label, self._owner, cluster.journals)
        start_point = {"current": {"node": current[0], "step": current[1].value}} if current else {}
        journal.write("plan", majority=True, owner=self._owner, plan=plan.to_dict(), **start_point)
        journal.write("snapshot", **cluster.view(recent=True).to_line("before"))
        engine = self._start(cluster, lease, journal, plan)
        engine.run([node.name for node in plan.nodes], current)
        return engine.report

    def _reopen(self, cluster: Cluster, lease: HeldLease, journal: Journal) -> Engine:
        journal.write("resumed", majority=True, owner=self._owner)
        return self._start(cluster, lease, journal, self._read_plan(journal))

    def _start(self, cluster: Cluster, lease: HeldLease, journal: Journal, plan: Plan) -> Engine:
        self._listener(RunStarted(journal.id, plan.change.purpose, plan.to_dict()))
        return Engine(cluster, lease, journal, plan, self._owner, self._listener, self._stop)

    def _read_plan(self, journal: Journal) -> Plan:
        plan = journal.plan
        return Plan(
            plan["environment"],
            Change.from_dict(plan["change"]),
            tuple(PlannedNode(node["name"], node["reason"], tuple(node["actions"])) for node in plan["nodes"]),
            {step["step"]: step["expected_seconds"] for step in plan["steps"] if step["expected_seconds"] is not None},
            words=balancer_step_descriptions(self._environment.balancer),
        )

    @contextmanager
    def _take_over(self, action: str) -> Iterator[tuple[Cluster, HeldLease, Journal, Progress]]:
        """Take over the lease of the interrupted rollout and reopen its journal."""
        with self._opened() as cluster, cluster.attended():
            chosen = self._unfinished_rollout(cluster)
            with self._lease(
                cluster, f"{action}: {chosen['change'].get('summary', 'change')}", take_over=True
            ) as lease:
                # Read again under the lease, in case another operator resumed it in the meantime.
                chosen = self._unfinished_rollout(cluster)
                cluster.check(Change.from_dict(chosen["change"]).needs_machines)
                journal = self._journal(cluster, chosen["id"])
                yield cluster, lease, journal, Progress.of(journal.lines)

    def _unfinished_rollout(self, cluster: Cluster) -> dict[str, Any]:
        unfinished = self._unfinished_changes(cluster)
        for item in unfinished:
            if is_rolling(item["change"]):
                return item
        change = unfinished[0]["change"]
        raise InputError(
            f"the unfinished {change.get('summary', 'change')} is not a rollout: run its command again to resume it",
            change.get("command"),
        )

    def _unfinished_changes(self, cluster: Cluster) -> list[dict[str, Any]]:
        """Return the unfinished changes, newest first. Raise InputError if there are none."""
        unfinished = unfinished_changes(cluster.journals)
        if not unfinished:
            raise InputError(
                f"{self._environment.name} has no interrupted change",
                f"trivet rollout history {self._environment.label}",
            )
        return unfinished

    def _close(self, cluster: Cluster, journal: str, kind: str) -> None:
        """Append the final line to another journal."""
        self._journal(cluster, journal).write(kind, by=self._owner)

    def _journal(self, cluster: Cluster, id: str) -> Journal:
        return Journal.reopen(self._environment.label, id, cluster.journals)

    def _rollback_start(self, progress: Progress, view: ClusterState) -> tuple[str, Step] | None:
        """Return where the current node's rollback starts. Switchover and drain are skipped if it is out of service."""
        if not progress.current_touched or progress.current is None:
            return None
        if progress.current not in view.out_of_service:
            return progress.current, Step.HAND_OVER
        return progress.current, Step.RESIZE if progress.current in view.unreachable else Step.STOP

    def _bring_back(self, cluster: Cluster, engine: Engine, progress: Progress, name: str) -> None:
        view = cluster.view()
        steps = self._steps(cluster, name, progress.change)
        if not progress.current_touched:
            steps.undo_drain()
            return
        half_done = {Step.REPLACE: "is only partly replaced", Step.UPGRADE: "is only partly upgraded"}
        if progress.step in half_done:
            raise ChangeHalted(
                f"{name} {half_done[progress.step]}, so it cannot return to service as it is",
                f"trivet rollout resume {self._environment.label}",
            )
        if name in view.unreachable:
            steps.power_on()
        with engine.halting():
            engine.update_node(name, progress.abort_at(serves=name not in view.out_of_service))

    def _lease(self, cluster: Cluster, purpose: str, take_over: bool = False) -> AbstractContextManager[HeldLease]:
        return cluster.lease(self._owner, purpose, take_over, lease_logger(self._listener))

    def _steps(self, cluster: Cluster, name: str, change: Change) -> Steps:
        return cluster.steps(name, change, self._owner, lambda text: self._listener(Progressed(name, text)))
