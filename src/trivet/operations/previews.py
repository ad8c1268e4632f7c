# SPDX-License-Identifier: GPL-3.0-or-later
"""Actions on the pull request previews of this machine. Each returns what its command prints as JSON."""

from __future__ import annotations

import re
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from trivet.branches.lifecycle import Integration
from trivet.branches.names import environment_id
from trivet.branches.state import ACTIVE, CREATING, INACTIVE
from trivet.changes.deploy import Source
from trivet.errors import InputError
from trivet.model.previews import PreviewSettings, preview_number
from trivet.model.roles import Administrator
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.operations.integration import (
    Log,
    acting_person,
    local_integration,
    record_activity,
    resolve_branch,
    resolve_project,
)
from trivet.push import repository
from trivet.push.activity import RUNNING, activities
from trivet.push.preview_store import Preview, PreviewStore, read_preview_settings
from trivet.push.previews import PreviewUpdater, parent_candidates
from trivet.push.pruning import prune_branches
from trivet.push.pull_requests import CONNECT_HINT, PullRequests
from trivet.push.settings import ACTIVITIES, CONVERGE_HINT, FILE, Project, read_settings
from trivet.push.webhook import SECRETS_DIRECTORY, branches_with_deploy_key, webhook_address

Json = dict[str, Any]
_TOKEN = re.compile(r"[!-~]{1,1024}")


@dataclass(frozen=True, slots=True)
class ProjectEnvironments:
    """A project's branch environments, as previews use them. Changes are recorded as activities."""

    grid: Integration
    project: Project
    parent: str

    def exists(self, branch: str) -> bool:
        return self.grid.registry.find(self.project.name, branch) is not None

    def is_deactivated(self, branch: str) -> bool:
        environment = self.grid.registry.find(self.project.name, branch)
        return environment is not None and environment.state == INACTIVE

    def is_busy(self, branch: str) -> bool:
        return any(item.state == RUNNING for item in activities(ACTIVITIES, environment_id(self.project.name, branch)))

    def has_room_for(self, branch: str) -> bool:
        active = [item.branch for item in self.grid.registry.list(self.project.name) if item.state != INACTIVE]
        return branch in active or len(active) < self.grid.settings.most_active

    def deploy(self, preview: Preview, log: Log) -> str:
        key = self.project.name, preview.name
        with (
            record_activity("preview", *key, log, commit=preview.commit) as line,
            repository.open_objects(self.project.repository, "") as objects,
        ):
            if preview.fork:
                line(f"{preview.approved_by} approved {preview.commit}. A fork gets no variables and no data.")
            existing = self.grid.registry.find(*key)
            if (existing is None or existing.state == CREATING) and (parent := self._parent_of(preview)):
                self.grid.branch(*key, parent, line)
            environment = self.grid.push(*key, Source(objects, ref=preview.commit), line, untrusted=preview.fork)
        return f"https://{environment.host}/"

    def _parent_of(self, preview: Preview) -> str | None:
        active = {item.branch for item in self.grid.registry.list(self.project.name) if item.state == ACTIVE}
        return next((name for name in parent_candidates(preview, self.parent) if name in active), None)

    def delete(self, branch: str, log: Log) -> None:
        if self.exists(branch):
            with record_activity("delete", self.project.name, branch, log):
                self.grid.delete(self.project.name, branch)
        self.grid.remove_untrusted_cache(self.project.name, branch)


def list_previews(name: str) -> Json:
    project = _load(name)[0].name
    store = PreviewStore(project)
    return {"project": project, "previews": [_summary(item) for item in map(store.find, store.numbers()) if item]}


def update(name: str, log: Log, *, retry: bool) -> Json:
    """Prune deleted branches, which frees slots, and update the previews."""
    project, settings = _load(name)
    updater = _updater(project, settings, log)
    with updater.store.lock(), updater.noting_problems("deleted branches"):
        prune_branches(project, updater.branches, updater.environments, [settings.parent], log)
    updater.update(retry=retry)
    return {**list_previews(project.name), "problems": updater.problems}


def approve(name: str, project: str, commit: str, log: Log) -> Json:
    project, branch = resolve_branch(local_integration(), name, project)
    if (number := preview_number(branch)) is None:
        raise InputError(f"{branch!r} is not the name of a preview, such as pr-12", "trivet environment preview list")
    updater = _updater(*_load(project), log)
    return {**_summary(updater.approve(number, commit, acting_person())), "problems": updater.problems}


def connect(name: str, token: str) -> Json:
    """Store an API token if it can list the requests."""
    project, settings = _load(name)
    if not _TOKEN.fullmatch(token := token.strip()):
        raise InputError("the token must be one line without spaces", f"{CONNECT_HINT} <FILE")
    requests = PullRequests(settings, token).list_open()
    replace_file(_token_file(project), f"{token}\n", PRIVATE)
    return {"project": project.name, "repository": settings.repository, "open_requests": len(requests)}


def _load(name: str) -> tuple[Project, PreviewSettings]:
    if not FILE.is_file():
        raise InputError("specify an environment: previews are stored on its grid machine", "add --project ENV")
    project = read_settings().project(resolve_project(local_integration(), name))
    if (settings := read_preview_settings().get(project.name)) is None:
        raise InputError(f"{project.name} has no previews: set trivet_projects.{project.name}.previews", CONVERGE_HINT)
    return project, settings


def _token_file(project: Project) -> Path:
    return SECRETS_DIRECTORY / f"{project.name}.token"


def _updater(project: Project, settings: PreviewSettings, log: Log) -> PreviewUpdater:
    if not (file := _token_file(project)).is_file():
        raise InputError(f"{project.name} has no API token", CONNECT_HINT)
    return PreviewUpdater(
        project,
        PullRequests(settings, file.read_text(encoding="ascii").strip()),
        PreviewStore(project.name),
        branches_with_deploy_key(project, Administrator(settings.service)),
        ProjectEnvironments(local_integration(), project, settings.parent),
        webhook_address(read_settings().domain, project.name),
        log,
    )


def _summary(preview: Preview) -> Json:
    private = ("owned", "reported", "key")
    return {"name": preview.name, **{key: value for key, value in asdict(preview).items() if key not in private}}
