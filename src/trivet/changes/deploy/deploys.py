# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploy actions: plan, apply, resume, roll back and list."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from trivet.changes.deploy.compose import DeployConfiguration, compose
from trivet.changes.deploy.disk_space import disk_space_refusals
from trivet.changes.deploy.plan import DEPLOY, ROLLBACK, DeployPlan
from trivet.changes.deploy.planner import Planner, active_instance
from trivet.changes.deploy.run import DeployContext, DeployReport
from trivet.changes.deploy.runner import DeployRunner
from trivet.changes.deploy.source import CheckedProject
from trivet.changes.rollout.rotations import raise_if_refused
from trivet.changes.run.base import Operation
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.directories import journal_file
from trivet.changes.run.events import lease_logger
from trivet.changes.run.journal import Journal, unfinished_changes
from trivet.changes.run.lease import Lease, lease_holder
from trivet.errors import InputError
from trivet.machines.remote import Nodes
from trivet.release.build import Release

AGENT_COMMANDS = ("journal", "lease", "proxy", "release")
"""Agent commands that are preloaded, so that held requests do not wait for them to load."""


class Deploys(Operation):
    """The deploys of an environment. The stop request is checked before each step."""

    def holder(self) -> str | None:
        """Describe the lease holder, or return None if the lease is free."""
        with self._connected() as nodes:
            # Open the connections in parallel.
            nodes.run_on(self._environment.nodes, ["true"], timeout=15)
            return lease_holder(nodes)

    def serving(self) -> str:
        """Return the name of the active release. Raise InputError if there is none."""
        current = active_instance(self.listed())
        if current is None:
            raise InputError(
                f"{self._environment.name} has no active release yet", f"trivet deploy {self._environment.label} DIR"
            )
        return current.rpartition("-")[0]

    def listed(self) -> dict[str, dict[str, Any]]:
        """Return the output of ``trivet-agent release list`` for each reachable node."""
        with self._connected() as nodes:
            return Planner(nodes).listed()

    def check(self) -> None:
        """Raise InputError if the state of the nodes does not allow a deploy. Called before building."""
        with self._connected() as nodes:
            refusals = Planner(nodes).refusals()
        if refusals:
            raise InputError("; ".join(item.reason for item in refusals), refusals[0].next_command)

    def composed(
        self, opened: CheckedProject, release: Release, custom: Mapping[str, str], beside: Sequence[Release] = ()
    ) -> DeployConfiguration:
        """Compute the release's configuration in this environment.

        Args:
            custom: the environment's variables.
            beside: releases of the project's other applications, in the project's order.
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
        self,
        opened: CheckedProject,
        release: Release,
        composed: DeployConfiguration,
        *,
        leave_data: bool = False,
        skip_unchanged: bool = False,
    ) -> DeployPlan:
        """Return the plan of a deploy, including any failed preconditions. Changes nothing.

        Args:
            leave_data: allow a release that no longer uses some of the active release's data.
            skip_unchanged: plan no steps if the deploy would only repeat the last one.
        """
        with self._connected() as nodes:
            return Planner(nodes).forward(
                opened, release, composed, leave_data=leave_data, skip_unchanged=skip_unchanged
            )

    def apply(self, plan: DeployPlan, composed: DeployConfiguration, release: Release) -> DeployReport:
        """Run a deploy. If it fails or is stopped before the *record* step, it is undone."""
        raise_if_refused(plan)
        if plan.unchanged:
            return DeployReport(plan, self._local_journal(plan.repeats))
        with self._leased(plan.purpose, take_over=False) as (nodes, runner, lease):
            # Another change may have run between planning and acquiring the lease.
            node_releases = Planner(nodes).listed()
            refusals = (
                *Planner(nodes).refusals(),
                *disk_space_refusals((release, *composed.beside), node_releases, plan.nodes),
            )
            plan = replace(plan, before=active_instance(node_releases), refusals=refusals)
            raise_if_refused(plan)
            return runner.begin(lease, plan, DeployContext(composed, release))

    def rollback(self, instance: str = "") -> DeployReport:
        """Activate the previous instance, or the named one, without running a deploy hook.

        If a deploy was interrupted, that deploy is reverted instead.
        """
        with self._leased(ROLLBACK, take_over=True) as (nodes, runner, lease):
            interrupted = self._open_journal(nodes)
            if interrupted is not None:
                return runner.revert(lease, interrupted)
            return runner.begin(lease, Planner(nodes).back(instance), DeployContext())

    def resume(self) -> DeployReport:
        """Resume the interrupted deploy from where its journal ends."""
        with self._leased("deploy, resumed", take_over=True) as (nodes, runner, lease):
            return runner.resume(lease, self._interrupted_journal(nodes))

    def check_open(self) -> None:
        """Raise InputError if there is no interrupted deploy."""
        with self._connected() as nodes:
            self._interrupted_journal(nodes)

    @contextmanager
    def _leased(self, purpose: str, *, take_over: bool) -> Iterator[tuple[Nodes, DeployRunner, Lease]]:
        """Hold the lease, with an agent session on each reachable node: a deploy sends each about sixty commands."""
        log = lease_logger(self._listener)
        with self._connected() as nodes:
            machines = self._environment.machines
            results = nodes.run_on(machines, ["true"], timeout=15)
            reachable = [node for node, result in zip(machines, results, strict=True) if result.reached]
            with (
                nodes.sessions(reachable, *AGENT_COMMANDS),
                Lease(nodes, self._owner, purpose, take_over=take_over, at_once=True, log=log) as lease,
            ):
                yield nodes, DeployRunner(self._environment, nodes, self._owner, self._listener, self._stop), lease

    def _local_journal(self, name: str) -> Path:
        """Return the path of a journal's local copy, which is fetched if another machine wrote the journal."""
        if not (path := journal_file(self._environment.label, name)).exists():
            with self._connected() as nodes:
                Journal.reopen(self._environment.label, name, NodeJournals(nodes))
        return path

    def _interrupted_journal(self, nodes: Nodes) -> Journal:
        journal = self._open_journal(nodes)
        if journal is None:
            raise InputError(
                f"{self._environment.name} has no interrupted deploy",
                f"trivet activity runs {self._environment.label}",
            )
        return journal

    def _open_journal(self, nodes: Nodes) -> Journal | None:
        copies = NodeJournals(nodes)
        for item in unfinished_changes(copies):
            if item["change"].get("kind") in (DEPLOY, ROLLBACK):
                return Journal.reopen(self._environment.label, item["id"], copies)
        return None
