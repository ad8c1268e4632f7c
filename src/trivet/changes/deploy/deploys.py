# SPDX-License-Identifier: GPL-3.0-or-later
"""The verbs of deploys: plan, apply, resume, roll back, list."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from trivet.changes.deploy.compose import Composed, check_runtime, compose
from trivet.changes.deploy.plan import (
    DEPLOY,
    ROLLBACK,
    Data,
    DeployPlan,
    DeployStep,
    Standing,
    earlier_agents,
    left_behind,
    other_change,
)
from trivet.changes.deploy.room import no_room
from trivet.changes.deploy.run import DeployReport, DeployRun, Work
from trivet.changes.deploy.source import Opened, Source
from trivet.changes.deploy.steps import DeploySteps
from trivet.changes.deploy.vendors import missing_keys
from trivet.changes.rotation.plan import Refusal
from trivet.changes.rotation.priorities import core_priorities
from trivet.changes.rotation.rotations import refuse
from trivet.changes.rotation.view import view_of
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.events import LeaseTold, Noted, Progressed, RunBegan
from trivet.changes.run.journal import Journal, changes
from trivet.changes.run.lease import Lease, lease_holder
from trivet.changes.run.opened import OnNodes
from trivet.changes.run.steps import ChangeUnderWay, words
from trivet.errors import ChangeHalted, ChangeStopped, InputError, LeaseHeld
from trivet.machines.remote import Nodes, observe
from trivet.model import Node
from trivet.node.agent.journal import OPEN_STATES
from trivet.node.contracts.application import is_own
from trivet.release.build import BuildSettings, Release


class Deploys(OnNodes):
    """The deploys of an environment.

    Args:
        listener: takes what a deploy tells.
        stop: the operator's wish to stop, looked at before each step.
    """

    # ---------------------------------------------------------------- what there is

    def holder(self) -> str | None:
        """Who changes the environment now, since when and what for, in words; None when nobody does."""
        with self._opened() as nodes:
            # Opens the connections beside one another.
            nodes.run_on(self._environment.nodes, ["true"], timeout=15)
            return lease_holder(nodes)

    def serving(self) -> str:
        """Name of the release that the environment serves.

        Raises:
            InputError: it serves none yet.
        """
        with self._opened() as nodes:
            current = self._current(self._listed(nodes))
        if current is None:
            raise InputError(
                f"{self._environment.name} serves no release yet", f"trivet deploy {self._environment.label} DIR"
            )
        return current.rpartition("-")[0]

    def listed(self) -> dict[str, dict[str, Any]]:
        """Releases and instances of each node that answers, as ``trivet-agent release list`` has them."""
        with self._opened() as nodes:
            return self._listed(nodes)

    def _listed(self, nodes: Nodes) -> dict[str, dict[str, Any]]:
        found = {}
        words = ("release", "list")
        for result in nodes.at_once(lambda node: nodes.asked(node, words), self._environment.machines):
            if result.reached:
                found[result.node] = nodes.answer(result, words)
        if not found:
            raise ChangeHalted(f"no node of {self._environment.name} answers")
        return found

    def _current(self, listed: Mapping[str, Mapping[str, Any]]) -> str | None:
        return next((item["recorded"] for item in listed.values() if item.get("recorded")), None)

    # ---------------------------------------------------------------- deploy

    def check(self, opened: Opened, settings: BuildSettings) -> None:
        """Refuse what would fail after a build: before anything is built.

        Raises:
            InputError: with every reason, and what to do about the first.
        """
        check_runtime(self._environment, opened.project, opened.application)
        for application in opened.beside:
            check_runtime(self._environment, opened.project, application, proxied=False)
        with self._opened() as nodes:
            refusals = self._refusals(nodes)
        if refusals:
            raise InputError("; ".join(item.reason for item in refusals), refusals[0].next_command)

    def composed(
        self, opened: Opened, release: Release, custom: Mapping[str, str], beside: Sequence[Release] = ()
    ) -> Composed:
        """What the release runs with here.

        Args:
            beside: releases of the project's other applications, in their order.
            custom: variables of the environment.

        Raises:
            InputError: the environment does not have what the application asks for.
        """
        return compose(
            self._environment,
            opened.project,
            opened.application,
            release,
            opened.tree.directory,
            custom,
            beside=tuple(zip(opened.beside, beside, strict=True)),
        )

    def plan(self, opened: Opened, release: Release, composed: Composed, *, leave_data: bool = False) -> DeployPlan:
        """What a deploy would do now, and what refuses it. Touches nothing.

        Args:
            leave_data: the release may leave data of the one that serves behind unused.
        """
        with self._opened() as nodes:
            listed = self._listed(nodes)
            serving = tuple(node.name for node in self._environment.machines if node.in_service)
            return DeployPlan(
                kind=DEPLOY,
                environment=self._environment.name,
                label=self._environment.label,
                application=release.application,
                release=release.name,
                instance=composed.instance.name,
                before=self._current(listed),
                nodes=serving,
                hook_node=self._hook_node(listed).name,
                hold=opened.project.own(opened.application.name).hold,
                commit=release.commit,
                beside={
                    # Without a deploy hook nothing changes below those that are served.
                    one.name: opened.project.own(one.application).hold if "deploy" in one.hooks else "never"
                    for one in composed.instance.beside
                },
                refusals=(
                    *self._refusals(nodes),
                    *earlier_agents(self._environment.label, listed),
                    *no_room((release, *composed.beside), listed, serving),
                    *(() if leave_data else self._left_behind(nodes, listed, composed)),
                ),
                warnings=(
                    *(
                        f"{node.name} cannot be reached: it takes the release when it is back"
                        for node in self._environment.machines
                        if node.in_service and node.name not in listed
                    ),
                    *missing_keys(self._environment.nodes, (opened.application, *opened.beside)),
                ),
            )

    def _left_behind(
        self, nodes: Nodes, listed: Mapping[str, Mapping[str, Any]], composed: Composed
    ) -> tuple[Refusal, ...]:
        """What refuses a release that would not find the data of the one that serves."""
        current = self._current(listed)
        asked = next((name for name, item in listed.items() if current and item["current"] == current), None)
        if asked is None:
            return ()
        said = nodes.agent(self._environment.node(asked), "application", "describe")
        databases = (item["path"] for item in said["relationships"].values() if item["scheme"] == "mysql")
        # What belongs to a release is no data. Where one folder is all releases' own, the new one begins as a copy.
        own = {item.target for item in composed.instance.mounts if is_own(item.source)}
        mounts = (item["source"] for item in said["mounts"] if item["shared"] and item["path"] not in own)
        serving = Data(said["application"], frozenset(databases), frozenset(mounts))
        return left_behind(self._environment.label, serving, composed.data)

    def _hook_node(self, listed: Mapping[str, Any]) -> Node:
        return next(node for node in self._environment.nodes if node.name in listed)

    def _refusals(self, nodes: Nodes) -> tuple[Refusal, ...]:
        found = list(other_change(self._environment.label, changes(NodeJournals(nodes).summaries())))
        answering = [result for result in nodes.run_on(self._environment.nodes, ["true"], timeout=15) if result.reached]
        if len(answering) * 2 <= len(self._environment.nodes):
            found.append(
                Refusal(
                    f"only {len(answering)} of {len(self._environment.nodes)} nodes can be reached",
                    f"trivet status {self._environment.label}",
                )
            )
        return tuple(found)

    def apply(self, plan: DeployPlan, composed: Composed, release: Release) -> DeployReport:
        """Deploy.

        Raises:
            TrivetError: it is refused, stopped or fails. Up to the step *record* it was undone then.
        """
        refuse(plan)
        with self._opened() as nodes, self._lease(nodes, plan.purpose, patience=False) as lease:
            # Somebody may have deployed, or begun another change, between the plan and the lease.
            listed = self._listed(nodes)
            refusals = (*self._refusals(nodes), *no_room((release, *composed.beside), listed, plan.nodes))
            plan = replace(plan, before=self._current(listed), refusals=refusals)
            refuse(plan)
            return self._begun(nodes, lease, plan, Work(composed, release))

    def rollback(self, instance: str = "") -> DeployReport:
        """Go back to the instance that served before, or to a named one, without a deploy hook.

        A deploy that was broken off is taken back first.

        Raises:
            TrivetError: there is none, or it does not serve.
        """
        with self._opened() as nodes, self._lease(nodes, ROLLBACK, patience=True) as lease:
            broken_off = self._open_journal(nodes)
            if broken_off is not None:
                return self._taken_back(nodes, lease, broken_off)
            plan = self._plan_back(nodes, instance)
            return self._begun(nodes, lease, plan, Work())

    def _plan_back(self, nodes: Nodes, instance: str) -> DeployPlan:
        listed = self._listed(nodes)
        if earlier := earlier_agents(self._environment.label, listed):
            raise InputError(earlier[0].reason, earlier[0].next_command)
        current = self._current(listed)
        known = sorted({name for item in listed.values() for name in item["instances"]} - {current})
        wanted = instance or self._previous(nodes, current, known)
        if wanted not in known:
            raise InputError(
                f"{self._environment.name} has no instance {wanted}; it has {', '.join(known) or 'no other'}",
                f"trivet releases {self._environment.label}",
            )
        release = wanted.rpartition("-")[0]
        return DeployPlan(
            kind=ROLLBACK,
            environment=self._environment.name,
            label=self._environment.label,
            application=release.rpartition("-")[0],
            release=release,
            instance=wanted,
            before=current,
            nodes=tuple(node.name for node in self._environment.machines if node.in_service),
            hook_node=self._hook_node(listed).name,
            hold="never",
        )

    def _previous(self, nodes: Nodes, current: str | None, known: list[str]) -> str:
        """What served before, as the last deploy's journal has it."""
        for item in changes(NodeJournals(nodes).summaries()):
            change = item["change"]
            if change.get("kind") in (DEPLOY, ROLLBACK) and change.get("instance") == current:
                before = change.get("before")
                if before in known:
                    return str(before)
        raise InputError(
            f"{self._environment.name} has no release that served before this one",
            f"trivet releases {self._environment.label}",
        )

    def resume(self) -> DeployReport:
        """Go on with the deploy that was broken off, from where its journal ends.

        Raises:
            TrivetError: there is none, its runner is alive, or it fails.
        """
        with self._opened() as nodes, self._lease(nodes, "deploy, resumed", patience=True) as lease:
            journal = self._open_journal(nodes)
            if journal is None:
                raise InputError(
                    f"{self._environment.name} has no deploy that was broken off",
                    f"trivet runs {self._environment.label}",
                )
            plan = _plan_of(journal)
            standing = Standing.of(journal.lines)
            journal.write("resumed", majority=True, owner=self._owner)
            self._end_short_hold(nodes, standing)
            remaining = standing.remaining(plan.steps)
            if {DeployStep.SHIP, DeployStep.PREPARE} & set(remaining) and plan.kind == DEPLOY:
                # Nothing of it can be seen, and what it runs with is not in the journal, since it has secrets.
                self._undo(nodes, journal, plan, held=False)
                raise InputError(
                    f"the {plan.purpose} had changed nothing yet, and was taken back",
                    f"trivet deploy {self._environment.label} again",
                )
            return self._run(nodes, lease, journal, plan, Work(), remaining, held=standing.held)

    def check_open(self) -> None:
        """Refuse when there is nothing to go on with.

        Raises:
            InputError: no deploy is broken off.
        """
        with self._opened() as nodes:
            if self._open_journal(nodes) is None:
                raise InputError(
                    f"{self._environment.name} has no deploy that was broken off",
                    f"trivet runs {self._environment.label}",
                )

    # ---------------------------------------------------------------- the run

    def _lease(self, nodes: Nodes, purpose: str, *, patience: bool) -> Lease:
        return Lease(
            nodes,
            self._owner,
            purpose,
            patience=patience,
            at_once=True,
            tell=lambda text: self._listener(LeaseTold(text)),
        )

    def _open_journal(self, nodes: Nodes) -> Journal | None:
        """The journal of the deploy that is not over."""
        copies = NodeJournals(nodes)
        for item in changes(copies.summaries()):
            if item["state"] in OPEN_STATES and item["change"].get("kind") in (DEPLOY, ROLLBACK):
                return Journal.reopened(self._environment.label, item["id"], copies)
        return None

    def _begun(self, nodes: Nodes, lease: Lease, plan: DeployPlan, work: Work) -> DeployReport:
        if self._stop.by:
            raise ChangeStopped(f"stopped by {self._stop.by} before anything was touched")
        journal = Journal.begin(self._environment.label, self._owner, NodeJournals(nodes))
        journal.write("plan", majority=True, owner=self._owner, plan=plan.to_dict())
        return self._run(nodes, lease, journal, plan, work, list(plan.steps), held=None)

    def _run(
        self,
        nodes: Nodes,
        lease: Lease,
        journal: Journal,
        plan: DeployPlan,
        work: Work,
        remaining: list[DeployStep],
        *,
        held: bool | None,
    ) -> DeployReport:
        self._listener(RunBegan(journal.id, plan.purpose, plan.to_dict()))
        under_way = ChangeUnderWay(lease, journal, self._listener, self._stop)
        with core_priorities(self._environment).lower_runner_priority():
            steps = DeploySteps(self._environment, nodes, self._owner, self._tell)
            run = DeployRun(plan, work, under_way, steps, lambda: changes(NodeJournals(nodes).summaries()))
            run.held = held
            try:
                if not Standing.of(journal.lines).ended:
                    journal.write("snapshot", **view_of(self._environment, observe(nodes)).to_line("before"))
                run.through(remaining)
            except BaseException as error:
                self._failed(nodes, journal, plan, run, error)
                raise
            journal.write("snapshot", **view_of(self._environment, observe(nodes)).to_line("after"))
            report = run.report(journal.path)
            journal.write("done", seconds=round(report.seconds, 1), result=report.to_dict())
        if run.problem is not None:
            raise run.problem
        return report

    def _failed(self, nodes: Nodes, journal: Journal, plan: DeployPlan, run: DeployRun, error: BaseException) -> None:
        """Undo what no customer has seen; else leave it to be gone on with. A runner that is killed gets here never.

        Without the lease nothing is undone: whoever has it by now may be at the same nodes.
        """
        why = words(error)
        if run.beyond_return or isinstance(error, LeaseHeld):
            journal.write("halted", error=why, remaining=list(plan.nodes))
            return
        self._undo(nodes, journal, plan, held=bool(run.held), error=why)

    def _undo(self, nodes: Nodes, journal: Journal, plan: DeployPlan, *, held: bool, error: str = "taken back") -> None:
        """Have everything as it was before the deploy: the old release never stopped serving."""
        steps = DeploySteps(self._environment, nodes, self._owner, self._tell)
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

    def _taken_back(self, nodes: Nodes, lease: Lease, journal: Journal) -> DeployReport:
        """Take a deploy that was broken off back."""
        plan, standing = _plan_of(journal), Standing.of(journal.lines)
        journal.write("resumed", majority=True, owner=self._owner)
        self._end_short_hold(nodes, standing)
        if standing.may_be_undone or plan.before is None:
            if plan.before is None and not standing.may_be_undone:
                raise InputError(
                    "there is no release to go back to: this is the first one", f"trivet deploy {plan.label} --resume"
                )
            self._undo(nodes, journal, plan, held=bool(standing.held))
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
            DeploySteps(self._environment, nodes, self._owner, self._tell).release()
        journal.write("rolled back", by=self._owner)
        return self._begun(nodes, lease, back, Work())

    def _end_short_hold(self, nodes: Nodes, standing: Standing) -> None:
        if standing.is_extending:
            DeploySteps(self._environment, nodes, self._owner, self._tell).release()

    def _tell(self, node: str, text: str) -> None:
        self._listener(Progressed(node, text))


def _plan_of(journal: Journal) -> DeployPlan:
    return DeployPlan.from_dict(next(line for line in journal.lines if line["kind"] == "plan")["plan"])


__all__ = ["ROLLBACK", "DeployReport", "Deploys", "Source"]
