# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan a deploy or rollback from the releases that the nodes report."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from trivet.changes.deploy.compose import DeployConfiguration
from trivet.changes.deploy.disk_space import disk_space_refusals
from trivet.changes.deploy.plan import (
    DEPLOY,
    ROLLBACK,
    DataLocations,
    DeployPlan,
    orphaned_data_refusals,
    outdated_agent_refusals,
    unfinished_change_refusals,
)
from trivet.changes.deploy.source import CheckedProject
from trivet.changes.rollout.change import is_rolling
from trivet.changes.rollout.plan import Refusal
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.journal import list_changes, newest_first
from trivet.changes.run.remote import query_reachable
from trivet.errors import ChangeHalted, InputError
from trivet.machines.remote import Nodes
from trivet.model import Node
from trivet.node.specs.application import is_instance_private
from trivet.release.build import Release
from trivet.release.build.recipe import BY_KEY
from trivet.release.project.application import Application

HARMLESS_RUNS = ("converge", "backup", "clean")
"""Kinds of runs that, like rollouts, leave the application's data alone."""


def active_instance(node_releases: Mapping[str, Mapping[str, Any]]) -> str | None:
    return next((item["recorded"] for item in node_releases.values() if item.get("recorded")), None)


def repeated_deploy(
    plan: DeployPlan, node_releases: Mapping[str, Mapping[str, Any]], runs: Iterable[Mapping[str, Any]]
) -> str:
    """Return the journal of the deploy that the plan would only repeat; empty if there is none.

    That deploy had the same inputs and fully succeeded, every node still runs its instance, and no later run can have
    changed the data that its hooks worked on.

    Args:
        runs: summaries of all journals, newest first.
    """
    last = next((run for run in runs if not _is_harmless(run)), None)
    if last is None or last["state"] != "done" or not (last["result"] or {}).get("complete"):
        return ""
    inputs = [last["change"].get(key) for key in ("kind", "instance", "fingerprint")]
    listings = (node_releases.get(name, {}) for name in plan.nodes)
    is_served = all(item.get("current") == plan.before and item["instances"].get(plan.before) for item in listings)
    return last["id"] if is_served and inputs == [DEPLOY, plan.before, plan.fingerprint] else ""


def _is_harmless(run: Mapping[str, Any]) -> bool:
    return run["change"].get("kind") in HARMLESS_RUNS or (is_rolling(run["change"]) and run["state"] == "done")


class Planner:
    def __init__(self, nodes: Nodes) -> None:
        self._environment, self._nodes = nodes.environment, nodes
        self._serving = tuple(node.name for node in self._environment.machines if node.in_service)

    def listed(self) -> dict[str, dict[str, Any]]:
        """Return the releases and instances of each reachable node."""
        node_releases = query_reachable(self._nodes, self._environment.machines, "release", "list")
        if not node_releases:
            raise ChangeHalted(f"no node of {self._environment.name} is reachable")
        return node_releases

    def refusals(self) -> tuple[Refusal, ...]:
        """Return the failed preconditions that block any deploy."""
        label, nodes = self._environment.label, self._environment.nodes
        refusals = unfinished_change_refusals(label, list_changes(NodeJournals(self._nodes)))
        reachable = sum(result.reached for result in self._nodes.run_on(nodes, ["true"], timeout=15))
        if reachable * 2 <= len(nodes):
            refusals += (Refusal(f"only {reachable} of {len(nodes)} nodes are reachable", f"trivet status {label}"),)
        return refusals

    def forward(
        self,
        opened: CheckedProject,
        release: Release,
        composed: DeployConfiguration,
        *,
        leave_data: bool,
        skip_unchanged: bool = False,
    ) -> DeployPlan:
        """Return the plan of a deploy. See :meth:`Deploys.plan`."""
        node_releases = self.listed()
        plan = DeployPlan(
            kind=DEPLOY,
            environment=self._environment.name,
            label=self._environment.label,
            application=release.application,
            release=release.name,
            instance=composed.instance.name,
            before=active_instance(node_releases),
            nodes=self._serving,
            hook_node=self._hook_node(node_releases),
            hold=opened.project.own(opened.application.name).hold,
            commit=release.commit,
            beside={
                # Without a deploy hook, the database does not change under running requests.
                instance.name: opened.project.own(instance.application).hold if "deploy" in instance.hooks else "never"
                for instance in composed.instance.beside
            },
            fingerprint=composed.fingerprint,
        )
        if skip_unchanged and plan.before and (journal := repeated_deploy(plan, node_releases, self._runs())):
            return replace(plan, instance=plan.before, beside={}, repeats=journal)
        return replace(
            plan,
            refusals=(
                *self.refusals(),
                *outdated_agent_refusals(self._environment.label, node_releases),
                *disk_space_refusals((release, *composed.beside), node_releases, self._serving),
                *(() if leave_data else self._orphaned_data_refusals(node_releases, composed)),
            ),
            warnings=(
                *(
                    f"{name} is unreachable: it will activate the release when it returns"
                    for name in self._serving
                    if name not in node_releases
                ),
                *missing_keys(self._environment.nodes, (opened.application, *opened.beside)),
            ),
        )

    def _runs(self) -> list[dict[str, Any]]:
        return newest_first(NodeJournals(self._nodes).summaries())

    def _orphaned_data_refusals(
        self, node_releases: Mapping[str, Mapping[str, Any]], composed: DeployConfiguration
    ) -> tuple[Refusal, ...]:
        current = active_instance(node_releases)
        node_name = next((name for name, item in node_releases.items() if current and item["current"] == current), None)
        if node_name is None:
            return ()
        description = self._nodes.agent(self._environment.node(node_name), "application", "describe")
        databases = (item["path"] for item in description["relationships"].values() if item["scheme"] == "mysql")
        # Per-instance mounts cannot be orphaned: a new one starts as a copy of the old directory.
        per_instance = {item.target for item in composed.instance.mounts if is_instance_private(item.source)}
        mounts = (
            item["source"] for item in description["mounts"] if item["shared"] and item["path"] not in per_instance
        )
        active_data = DataLocations(description["application"], frozenset(databases), frozenset(mounts))
        return orphaned_data_refusals(self._environment.label, active_data, composed.data)

    def _hook_node(self, node_releases: Mapping[str, Any]) -> str:
        return next(node.name for node in self._environment.nodes if node.name in node_releases)

    def back(self, instance: str) -> DeployPlan:
        """Return the plan of a rollback to the named instance, or by default to the previous one."""
        node_releases = self.listed()
        if outdated := outdated_agent_refusals(self._environment.label, node_releases):
            raise InputError(outdated[0].reason, outdated[0].next_command)
        current = active_instance(node_releases)
        known = sorted({name for item in node_releases.values() for name in item["instances"]} - {current})
        target = instance or self._previous_instance(current, known)
        if target not in known:
            raise InputError(
                f"{self._environment.name} has no instance {target}; available: {', '.join(known) or 'none'}",
                f"trivet release list {self._environment.label}",
            )
        release = target.rpartition("-")[0]
        return DeployPlan(
            kind=ROLLBACK,
            environment=self._environment.name,
            label=self._environment.label,
            application=release.rpartition("-")[0],
            release=release,
            instance=target,
            before=current,
            nodes=self._serving,
            hook_node=self._hook_node(node_releases),
            hold="never",
        )

    def _previous_instance(self, current: str | None, known: list[str]) -> str:
        """Return the previous instance, according to the journal of the last deploy."""
        for item in list_changes(NodeJournals(self._nodes)):
            change = item["change"]
            if change.get("kind") in (DEPLOY, ROLLBACK) and change.get("instance") == current:
                before = change.get("before")
                if before in known:
                    return str(before)
        raise InputError(
            f"{self._environment.name} has no previous release to roll back to",
            f"trivet release list {self._environment.label}",
        )


def missing_keys(nodes: Sequence[Node], applications: Iterable[Application]) -> Iterator[str]:
    for application in applications:
        for name in application.extensions:
            key = BY_KEY.get(name.lower())
            if key and not any(node.variables.get(key) for node in nodes):
                yield (
                    f"{application.file}: runtime.extensions: the application runs without `{name}`;"
                    f" to enable it, set {key} in the inventory and converge"
                )
