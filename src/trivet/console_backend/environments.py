# SPDX-License-Identifier: GPL-3.0-or-later
"""The clusters and branch environments that a caller can see, with their state and available actions."""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import dataclass
from http import HTTPStatus

from trivet.branches.state import ACTIVE, INACTIVE, BranchEnvironment
from trivet.branches.variables import variables_of
from trivet.changes.rollout.change import Kind
from trivet.changes.run.runs import FINAL_STATES
from trivet.console_backend.caller import Caller
from trivet.console_backend.cluster_reader import redacted
from trivet.console_backend.config import Site
from trivet.console_backend.watch import Watch, Watches
from trivet.console_backend.wire import Data, Refused
from trivet.model.action import Trait
from trivet.model.action_table import ACTIONS, FORMS, MERGE

STALE_SECONDS = 180.0
"""A health status older than this is treated as unknown."""


@dataclass(frozen=True, slots=True)
class EnvironmentView:
    """A cluster (``watch`` is set) or a branch environment (``own`` is set).

    Attributes:
        id: The name that activities use for it.
        typed: The argument that selects it on the ``trivet`` command line.
    """

    id: str
    project: str
    branch: str
    typed: str
    watch: Watch | None = None
    own: BranchEnvironment | None = None

    def latest(self, topic: str) -> Data:
        """Return a cluster's latest reading of a topic; empty for a branch."""
        return dict(self.watch.last(topic).value or {}) if self.watch else {}

    @property
    def runs(self) -> list[Data]:
        """A cluster's most recent runs."""
        return list(self.watch.last("runs").value or ()) if self.watch else []

    @property
    def unfinished(self) -> Data | None:
        """The rollout that is running or waiting to be resumed, if any."""
        return next((run for run in self.runs if run["kind"] in tuple(Kind) and run["state"] not in FINAL_STATES), None)


class Environments:
    def __init__(self, site: Site, watches: Watches) -> None:
        self._site = site
        self._watches = watches

    def all(self, caller: Caller) -> Iterator[EnvironmentView]:
        for name, project in caller.projects.items():
            for branch, label in project.branches.items():
                inventory = self._site.inventory or label
                yield EnvironmentView(label, name, branch, inventory, self._watches.get(inventory))
            for item in self._site.registry.list(name) if self._site.registry else ():
                yield EnvironmentView(item.id, name, item.branch, f"{name}:{item.id}", own=item)

    def find(self, caller: Caller, name: str) -> EnvironmentView:
        """Find an environment by ID, branch or PROJECT:BRANCH. Raise ``Refused`` unless exactly one matches."""
        views = list(self.all(caller))
        matches = [item for item in views if item.id == name]
        matches = matches or [item for item in views if name in (item.branch, f"{item.project}:{item.branch}")]
        if len(matches) > 1:
            raise Refused(HTTPStatus.CONFLICT, f"{name} exists in several projects", "specify it as PROJECT:BRANCH")
        if not matches:
            raise Refused(HTTPStatus.NOT_FOUND, f"environment not found: {name[:200]}", "list the environments")
        return matches[0]

    def traits(self, view: EnvironmentView) -> set[Trait]:
        """Return the action preconditions that an environment currently meets."""
        if branch_state := view.own:
            active = branch_state.state == ACTIVE
            traits = {
                **dict.fromkeys((Trait.BRANCH, Trait.GIT, Trait.VARIABLES), True),
                Trait.ACTIVE: active,
                Trait.INACTIVE: branch_state.state == INACTIVE,
                Trait.AWAKE: active and not branch_state.asleep,
                Trait.ASLEEP: active and branch_state.asleep,
                Trait.CHILD: active and branch_state.parent is not None,
            }
        else:
            about = view.latest("about")
            machines = about.get("provider", "none") != "none"
            traits = {
                Trait.CLUSTER: True,
                Trait.GIT: not self._site.inventory,
                Trait.VARIABLES: bool(self._site.inventory),
                Trait.BACKUPS: about.get("backed_up", False),
                Trait.METRICS: about.get("measured", False),
                Trait.MACHINES: machines,
                Trait.UNFINISHED: machines and view.unfinished is not None,
            }
        return {trait for trait, is_met in traits.items() if is_met}

    def choices(self, caller: Caller, view: EnvironmentView) -> dict[str, list[str]]:
        """Return the valid argument values by ``among`` key. Branches list the parent first and clusters last."""
        parent = view.own.parent if view.own else None
        others = [item for item in self.all(caller) if item.project == view.project and item.id != view.id]
        others.sort(key=lambda item: (item.branch != parent, item.own is None))
        deployed = [run["what"].rpartition(" ")[2] for run in view.runs if run["state"] == "done"]
        kept = view.latest("releases").get("kept", [])
        # Most recently active release first.
        instances = [*(name for release in deployed for name in kept if name.startswith(f"{release}-")), *kept]
        return {
            "branches": [
                item.branch for item in others if caller.has_role(ACTIONS[MERGE].role, item.project, item.branch)
            ],
            "snapshots": list(view.own.snapshots) if view.own else [],
            "nodes": view.latest("about").get("nodes", []),
            "instances": list(dict.fromkeys(instances)),
            "backups": [item["id"] for item in view.latest("backups").get("backups", ())],
        }

    def summaries(self, caller: Caller) -> Data:
        return {"environments": [_summary(view) for view in self.all(caller)]}

    def describe(self, caller: Caller, environment: str) -> Data:
        """Return an environment's details, and the actions currently available to the caller."""
        view = self.find(caller, environment)
        traits, choices = self.traits(view), self.choices(caller, view)
        actions = {
            form.slug: name
            for name, form in FORMS.items()
            if form.takes in traits
            and caller.has_role(ACTIONS[name].role, view.project, view.branch)
            and all(choices[item.among] for item in form.arguments if item.among and item.required)
        }
        details = {
            **_summary(view),
            "role": caller.role(view.project, view.branch),
            "remote": f"git@{self._site.host}:{view.project}.git" if Trait.GIT in traits else "",
            "verbs": actions,
            "choices": choices,
            "variables": self._variables(view)
            if caller.has_role(ACTIONS["variable list"].role, view.project, view.branch)
            else None,
        }
        if view.own:
            return {**details, "services": view.own.services, "snapshots": view.own.snapshots}
        assert view.watch is not None
        status, backups = view.watch.last("status"), view.watch.last("backups")
        return {
            **details,
            "size": view.latest("about").get("size", ""),
            "machines": Trait.MACHINES in traits,
            "status": _status(view),
            "status_error": status.error
            or ("the last health check is out of date" if status.at and not _status(view) else ""),
            "looked": status.at,
            "looks": view.watch.looks,
            "backed_up": view.latest("about").get("backed_up"),
            "backups": view.latest("backups").get("backups"),
            "backups_told": [backups.error] if backups.error else view.latest("backups").get("told", []),
        }

    def _variables(self, view: EnvironmentView) -> list[Data]:
        if view.own and self._site.registry:
            return redacted(variables_of(self._site.registry.lineage(view.own)).values())
        return list(view.latest("about").get("variables", ()))


def _status(view: EnvironmentView) -> Data | None:
    fresh = view.watch and time.time() - view.watch.last("status").at < STALE_SECONDS
    return (view.latest("status") or None) if fresh else None


def _summary(view: EnvironmentView) -> Data:
    names = {"id": view.id, "project": view.project, "branch": view.branch}
    if branch_state := view.own:
        state = "asleep" if branch_state.asleep and branch_state.state == ACTIVE else branch_state.state
        return {
            **names,
            "cluster": False,
            "state": state,
            "parent": branch_state.parent,
            "release": branch_state.release,
            "host": branch_state.host,
        }
    return {
        **names,
        "cluster": True,
        "state": (_status(view) or {}).get("state", "unknown"),
        "parent": None,
        "release": view.latest("releases").get("current", ""),
        "host": view.latest("about").get("host", ""),
    }
