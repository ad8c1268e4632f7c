# SPDX-License-Identifier: GPL-3.0-or-later
"""Asks the nodes what they serve, and makes the plan of a deploy or a rollback. Touches nothing."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from trivet.changes.deploy.apm_extensions import missing_keys
from trivet.changes.deploy.compose import Composed
from trivet.changes.deploy.disk_space import no_room
from trivet.changes.deploy.plan import (
    DEPLOY,
    ROLLBACK,
    Data,
    DeployPlan,
    earlier_agents,
    left_behind,
    other_change,
)
from trivet.changes.deploy.source import CheckedProject
from trivet.changes.rollout.plan import Refusal
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.journal import changes
from trivet.errors import ChangeHalted, InputError
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.specs.application import is_own
from trivet.release.build import Release


def recorded(listed: Mapping[str, Mapping[str, Any]]) -> str | None:
    """The instance that the environment serves, by what its nodes list."""
    return next((item["recorded"] for item in listed.values() if item.get("recorded")), None)


class Planner:
    """Plans the deploys of one environment."""

    def __init__(self, environment: Environment, nodes: Nodes) -> None:
        self._environment, self._nodes = environment, nodes

    def listed(self) -> dict[str, dict[str, Any]]:
        """Releases and instances of each node that answers."""
        found = {}
        words = ("release", "list")
        for result in self._nodes.at_once(lambda node: self._nodes.asked(node, words), self._environment.machines):
            if result.reached:
                found[result.node] = self._nodes.answer(result, words)
        if not found:
            raise ChangeHalted(f"no node of {self._environment.name} answers")
        return found

    def refusals(self) -> tuple[Refusal, ...]:
        """What refuses any deploy now."""
        found = list(other_change(self._environment.label, changes(NodeJournals(self._nodes).summaries())))
        answering = [
            result for result in self._nodes.run_on(self._environment.nodes, ["true"], timeout=15) if result.reached
        ]
        if len(answering) * 2 <= len(self._environment.nodes):
            found.append(
                Refusal(
                    f"only {len(answering)} of {len(self._environment.nodes)} nodes can be reached",
                    f"trivet status {self._environment.label}",
                )
            )
        return tuple(found)

    def forward(self, opened: CheckedProject, release: Release, composed: Composed, *, leave_data: bool) -> DeployPlan:
        """The plan of a deploy."""
        listed = self.listed()
        serving = tuple(node.name for node in self._environment.machines if node.in_service)
        return DeployPlan(
            kind=DEPLOY,
            environment=self._environment.name,
            label=self._environment.label,
            application=release.application,
            release=release.name,
            instance=composed.instance.name,
            before=recorded(listed),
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
                *self.refusals(),
                *earlier_agents(self._environment.label, listed),
                *no_room((release, *composed.beside), listed, serving),
                *(() if leave_data else self._left_behind(listed, composed)),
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

    def _left_behind(self, listed: Mapping[str, Mapping[str, Any]], composed: Composed) -> tuple[Refusal, ...]:
        """What refuses a release that would not find the data of the one that serves."""
        current = recorded(listed)
        asked = next((name for name, item in listed.items() if current and item["current"] == current), None)
        if asked is None:
            return ()
        said = self._nodes.agent(self._environment.node(asked), "application", "describe")
        databases = (item["path"] for item in said["relationships"].values() if item["scheme"] == "mysql")
        # What belongs to a release is no data. Where one folder is all releases' own, the new one begins as a copy.
        own = {item.target for item in composed.instance.mounts if is_own(item.source)}
        mounts = (item["source"] for item in said["mounts"] if item["shared"] and item["path"] not in own)
        serving = Data(said["application"], frozenset(databases), frozenset(mounts))
        return left_behind(self._environment.label, serving, composed.data)

    def _hook_node(self, listed: Mapping[str, Any]) -> Node:
        return next(node for node in self._environment.nodes if node.name in listed)

    def back(self, instance: str) -> DeployPlan:
        """The plan of a rollback to an instance; without a name to the one that served before."""
        listed = self.listed()
        if earlier := earlier_agents(self._environment.label, listed):
            raise InputError(earlier[0].reason, earlier[0].next_command)
        current = recorded(listed)
        known = sorted({name for item in listed.values() for name in item["instances"]} - {current})
        wanted = instance or self._previous(current, known)
        if wanted not in known:
            raise InputError(
                f"{self._environment.name} has no instance {wanted}; it has {', '.join(known) or 'no other'}",
                f"trivet release list {self._environment.label}",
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

    def _previous(self, current: str | None, known: list[str]) -> str:
        """What served before, as the last deploy's journal has it."""
        for item in changes(NodeJournals(self._nodes).summaries()):
            change = item["change"]
            if change.get("kind") in (DEPLOY, ROLLBACK) and change.get("instance") == current:
                before = change.get("before")
                if before in known:
                    return str(before)
        raise InputError(
            f"{self._environment.name} has no release that served before this one",
            f"trivet release list {self._environment.label}",
        )
