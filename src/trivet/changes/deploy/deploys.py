# SPDX-License-Identifier: GPL-3.0-or-later
"""The verbs of deploys: plan, apply, resume, roll back, list."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from trivet.changes.deploy.compose import Composed, compose
from trivet.changes.deploy.disk_space import no_room
from trivet.changes.deploy.plan import (
    ROLLBACK,
    DeployPlan,
)
from trivet.changes.deploy.planner import Planner, recorded
from trivet.changes.deploy.run import DeployContext, DeployReport
from trivet.changes.deploy.runner import DeployRunner
from trivet.changes.deploy.source import CheckedProject, Source
from trivet.changes.rollout.rotations import refuse
from trivet.changes.run.base import Operation
from trivet.changes.run.journal import Journal
from trivet.changes.run.lease import lease_holder
from trivet.errors import InputError
from trivet.machines.remote import Nodes
from trivet.release.build import Release

ASKED = ("journal", "lease", "proxy", "release")
"""Commands of the agents that are loaded before requests may wait for one."""


class Deploys(Operation):
    """The deploys of an environment.

    Args:
        listener: takes what a deploy tells.
        stop: the operator's wish to stop, looked at before each step.
    """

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
            current = recorded(self._planner(nodes).listed())
        if current is None:
            raise InputError(
                f"{self._environment.name} serves no release yet", f"trivet deploy {self._environment.label} DIR"
            )
        return current.rpartition("-")[0]

    def listed(self) -> dict[str, dict[str, Any]]:
        """Releases and instances of each node that answers, as ``trivet-agent release list`` has them."""
        with self._opened() as nodes:
            return self._planner(nodes).listed()

    def check(self) -> None:
        """Refuse a deploy that the state of the nodes does not allow now, before anything is built.

        Raises:
            InputError: with every reason, and what to do about the first.
        """
        with self._opened() as nodes:
            refusals = self._planner(nodes).refusals()
        if refusals:
            raise InputError("; ".join(item.reason for item in refusals), refusals[0].next_command)

    def composed(
        self, opened: CheckedProject, release: Release, custom: Mapping[str, str], beside: Sequence[Release] = ()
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

    def plan(
        self, opened: CheckedProject, release: Release, composed: Composed, *, leave_data: bool = False
    ) -> DeployPlan:
        """What a deploy would do now, and what refuses it. Touches nothing.

        Args:
            leave_data: the release may leave data of the one that serves behind unused.
        """
        with self._opened() as nodes:
            return self._planner(nodes).forward(opened, release, composed, leave_data=leave_data)

    def apply(self, plan: DeployPlan, composed: Composed, release: Release) -> DeployReport:
        """Deploy.

        Raises:
            TrivetError: it is refused, stopped or fails. Up to the step *record* it was undone then.
        """
        refuse(plan)
        with self._attended() as nodes, self._runner(nodes).lease(plan.purpose, patience=False) as lease:
            # Somebody may have deployed, or begun another change, between the plan and the lease.
            listed = self._planner(nodes).listed()
            refusals = (*self._planner(nodes).refusals(), *no_room((release, *composed.beside), listed, plan.nodes))
            plan = replace(plan, before=recorded(listed), refusals=refusals)
            refuse(plan)
            return self._runner(nodes).begin(lease, plan, DeployContext(composed, release))

    def rollback(self, instance: str = "") -> DeployReport:
        """Go back to the instance that served before, or to a named one, without a deploy hook.

        A deploy that was broken off is taken back first.

        Raises:
            TrivetError: there is none, or it does not serve.
        """
        with self._attended() as nodes, self._runner(nodes).lease(ROLLBACK, patience=True) as lease:
            broken_off = self._runner(nodes).open_journal()
            if broken_off is not None:
                return self._runner(nodes).take_back(lease, broken_off)
            plan = self._planner(nodes).back(instance)
            return self._runner(nodes).begin(lease, plan, DeployContext())

    def resume(self) -> DeployReport:
        """Go on with the deploy that was broken off, from where its journal ends.

        Raises:
            TrivetError: there is none, its runner is alive, or it fails.
        """
        with self._attended() as nodes, self._runner(nodes).lease("deploy, resumed", patience=True) as lease:
            return self._runner(nodes).resume(lease, self._broken_off(nodes))

    def check_open(self) -> None:
        """Refuse when there is nothing to go on with.

        Raises:
            InputError: no deploy is broken off.
        """
        with self._opened() as nodes:
            self._broken_off(nodes)

    @contextmanager
    def _attended(self) -> Iterator[Nodes]:
        """The nodes, with a session on each that answers: a deploy asks each some sixty questions."""
        with self._opened() as nodes:
            machines = self._environment.machines
            answers = nodes.run_on(machines, ["true"], timeout=15)
            with nodes.sessions([node for node, one in zip(machines, answers, strict=True) if one.reached], *ASKED):
                yield nodes

    def _broken_off(self, nodes: Nodes) -> Journal:
        journal = self._runner(nodes).open_journal()
        if journal is None:
            raise InputError(
                f"{self._environment.name} has no deploy that was broken off",
                f"trivet activity runs {self._environment.label}",
            )
        return journal

    def _planner(self, nodes: Nodes) -> Planner:
        return Planner(self._environment, nodes)

    def _runner(self, nodes: Nodes) -> DeployRunner:
        return DeployRunner(self._environment, nodes, self._owner, self._listener, self._stop)


__all__ = ["ROLLBACK", "DeployReport", "Deploys", "Source"]
