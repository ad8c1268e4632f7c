# SPDX-License-Identifier: GPL-3.0-or-later
"""The environments that somebody sees, clusters and branches alike: what each is, has, and offers."""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import dataclass
from http import HTTPStatus

from trivet.branches.state import ACTIVE, INACTIVE, BranchEnvironment
from trivet.branches.variables import variables_of
from trivet.changes.rollout.change import Kind
from trivet.changes.run.runs import OVER_STATES
from trivet.console_backend.caller import Caller
from trivet.console_backend.cluster_reader import shown
from trivet.console_backend.config import Site
from trivet.console_backend.watch import Watch, Watches
from trivet.console_backend.wire import Data, Refused
from trivet.model.action import Trait
from trivet.model.action_table import FORMS, MERGE, VERBS

STALE_SECONDS = 180.0
"""A verdict that is older says nothing."""


@dataclass(frozen=True, slots=True)
class EnvironmentView:
    """An environment: a cluster with its watcher, or that of a branch.

    Attributes:
        id: as activities name it.
        typed: what ``trivet`` takes for it.
    """

    id: str
    project: str
    branch: str
    typed: str
    watch: Watch | None = None
    own: BranchEnvironment | None = None

    def known(self, topic: str) -> Data:
        """What was read last of a cluster; nothing of a branch."""
        return dict(self.watch.last(topic).value or {}) if self.watch else {}

    @property
    def runs(self) -> list[Data]:
        """The last ones of a cluster."""
        return list(self.watch.last("runs").value or ()) if self.watch else []

    @property
    def unfinished(self) -> Data | None:
        """The rotation that runs, or waits to be gone on with."""
        return next((run for run in self.runs if run["kind"] in tuple(Kind) and run["state"] not in OVER_STATES), None)


class Places:
    """Those of a site."""

    def __init__(self, site: Site, watches: Watches) -> None:
        self._site = site
        self._watches = watches

    def all(self, caller: Caller) -> Iterator[EnvironmentView]:
        """Those of somebody's projects."""
        for name, project in caller.projects.items():
            for branch, label in project.branches.items():
                inventory = self._site.inventory or label
                yield EnvironmentView(label, name, branch, inventory, self._watches.of(inventory))
            for item in self._site.registry.list(name) if self._site.registry else ():
                yield EnvironmentView(item.id, name, item.branch, f"{name}:{item.id}", own=item)

    def named(self, caller: Caller, name: str) -> EnvironmentView:
        """The one of an id, a branch, or PROJECT:BRANCH.

        Raises:
            Refused: they have none, or several.
        """
        every = list(self.all(caller))
        found = [item for item in every if item.id == name]
        found = found or [item for item in every if name in (item.branch, f"{item.project}:{item.branch}")]
        if len(found) > 1:
            raise Refused(HTTPStatus.CONFLICT, f"several projects have {name}", "name it as PROJECT:BRANCH")
        if not found:
            raise Refused(HTTPStatus.NOT_FOUND, f"there is no environment {name[:200]}", "list the environments")
        return found[0]

    def traits(self, place: EnvironmentView) -> set[Trait]:
        """What an environment is and has now."""
        if own := place.own:
            active = own.state == ACTIVE
            has = {
                **dict.fromkeys((Trait.BRANCH, Trait.GIT, Trait.VARIABLES), True),
                Trait.ACTIVE: active,
                Trait.INACTIVE: own.state == INACTIVE,
                Trait.AWAKE: active and not own.asleep,
                Trait.ASLEEP: active and own.asleep,
                Trait.CHILD: active and own.parent is not None,
            }
        else:
            about = place.known("about")
            machines = about.get("provider", "none") != "none"
            has = {
                Trait.CLUSTER: True,
                Trait.GIT: not self._site.inventory,
                Trait.VARIABLES: bool(self._site.inventory),
                Trait.BACKUPS: about.get("backed_up", False),
                Trait.METRICS: about.get("measured", False),
                Trait.MACHINES: machines,
                Trait.UNFINISHED: machines and place.unfinished is not None,
            }
        return {trait for trait, holds in has.items() if holds}

    def choices(self, caller: Caller, place: EnvironmentView) -> dict[str, list[str]]:
        """What arguments may be, by their ``among``. Of the branches, the parent is first and clusters are last."""
        parent = place.own.parent if place.own else None
        others = [item for item in self.all(caller) if item.project == place.project and item.id != place.id]
        others.sort(key=lambda item: (item.branch != parent, item.own is None))
        served = [run["what"].rpartition(" ")[2] for run in place.runs if run["state"] == "done"]
        kept = place.known("releases").get("kept", [])
        # The one that served last is first.
        instances = [*(name for release in served for name in kept if name.startswith(f"{release}-")), *kept]
        return {
            "branches": [item.branch for item in others if caller.may(VERBS[MERGE].role, item.project, item.branch)],
            "snapshots": list(place.own.snapshots) if place.own else [],
            "nodes": place.known("about").get("nodes", []),
            "instances": list(dict.fromkeys(instances)),
            "backups": [item["id"] for item in place.known("backups").get("backups", ())],
        }

    def listed(self, caller: Caller) -> Data:
        """Each in a few words."""
        return {"environments": [_summary(place) for place in self.all(caller)]}

    def described(self, caller: Caller, environment: str) -> Data:
        """One with all that is known of it, and the verbs that the caller may ask for now."""
        place = self.named(caller, environment)
        traits, choices = self.traits(place), self.choices(caller, place)
        verbs = {
            form.slug: name
            for name, form in FORMS.items()
            if form.takes in traits
            and caller.may(VERBS[name].role, place.project, place.branch)
            and all(choices[item.among] for item in form.arguments if item.among and item.required)
        }
        told = {
            **_summary(place),
            "role": caller.role(place.project, place.branch),
            "remote": f"git@{self._site.host}:{place.project}.git" if Trait.GIT in traits else "",
            "verbs": verbs,
            "choices": choices,
            "variables": self._variables(place)
            if caller.may(VERBS["variable list"].role, place.project, place.branch)
            else None,
        }
        if place.own:
            return {**told, "services": place.own.services, "snapshots": place.own.snapshots}
        assert place.watch is not None
        status, backups = place.watch.last("status"), place.watch.last("backups")
        return {
            **told,
            "size": place.known("about").get("size", ""),
            "machines": Trait.MACHINES in traits,
            "status": _status(place),
            "status_error": status.error or ("the last look is too old" if status.at and not _status(place) else ""),
            "looked": status.at,
            "looks": place.watch.looks,
            "backed_up": place.known("about").get("backed_up"),
            "backups": place.known("backups").get("backups"),
            "backups_told": [backups.error] if backups.error else place.known("backups").get("told", []),
        }

    def _variables(self, place: EnvironmentView) -> list[Data]:
        if place.own and self._site.registry:
            return shown(variables_of(self._site.registry.lineage(place.own)).values())
        return list(place.known("about").get("variables", ()))


def _status(place: EnvironmentView) -> Data | None:
    fresh = place.watch and time.time() - place.watch.last("status").at < STALE_SECONDS
    return (place.known("status") or None) if fresh else None


def _summary(place: EnvironmentView) -> Data:
    names = {"id": place.id, "project": place.project, "branch": place.branch}
    if own := place.own:
        state = "asleep" if own.asleep and own.state == ACTIVE else own.state
        return {
            **names,
            "cluster": False,
            "state": state,
            "parent": own.parent,
            "release": own.release,
            "host": own.host,
        }
    return {
        **names,
        "cluster": True,
        "state": (_status(place) or {}).get("state", "unknown"),
        "parent": None,
        "release": place.known("releases").get("current", ""),
        "host": place.known("about").get("host", ""),
    }
