# SPDX-License-Identifier: GPL-3.0-or-later
"""Actions on the branch environments of this machine. Each returns what its command prints as JSON."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from trivet.branches.state import BranchEnvironment
from trivet.changes.deploy import Source
from trivet.operations import integration
from trivet.operations.integration import Log, local_integration, record_activity

Json = dict[str, Any]


def list_all(project: str) -> Json:
    """Return the environments of one or all projects, and the state files that cannot be read."""
    grid = local_integration()
    environments = grid.registry.list(integration.resolve_project(grid, project) if project else "")
    machines, lost, damaged = grid.settings.machines, grid.members.unreachable(environments), grid.registry.damaged()
    return {
        "environments": [
            {
                **item.to_dict(),
                "machine": machines.display_name(item.member) if machines.others else "",
                "lost": item.member in lost,
            }
            for item in environments
        ],
        "damaged": [str(path) for path in damaged],
        "warnings": list(damaged.values()),
    }


class LocalBranch:
    """The actions of ``trivet.api.Branch``, on the grid machine. Changes are recorded as activities."""

    def __init__(self, name: str, project: str, log: Log) -> None:
        self._grid, self._log = local_integration(), log
        self._project, self._name = self._key = integration.resolve_branch(self._grid, name, project)

    def create(self, parent: str) -> Json:
        with record_activity("branch", *self._key, self._log) as log:
            integration.check_branch_name(*self._key)
            created = self._grid.branch(*self._key, parent, log)
            integration.create_git_branch(*self._key, parent, log)
        return _summary(created)

    def push(self, source: str, application: str) -> Json:
        origin = Source.named(source, application)
        return self._change("push", lambda log: self._grid.push(*self._key, origin, log))

    def info(self) -> Json:
        return integration.describe_environment(self._grid, *self._key)

    def state(self) -> Json:
        """Return its stored state. Unlike :meth:`info`, this contacts no container."""
        return _summary(self._grid.registry.get(*self._key))

    def parent(self) -> str:
        return integration.parent_of(self._grid, *self._key)

    def activate(self) -> Json:
        return self._change("activate", lambda log: self._grid.activate(*self._key, log))

    def redeploy(self) -> Json:
        return self._change("redeploy", lambda log: self._grid.redeploy(*self._key, log))

    def merge(self, target: str) -> Json:
        target = target or self.parent()
        return {
            "branch": self._name,
            "target": target,
            "commit": integration.merge_branch(*self._key, target, self._log),
        }

    def sync(self, *, code: bool, data: bool) -> Json:
        parent = self.parent()
        if code:
            integration.merge_branch(self._project, parent, self._name, self._log)
        if data:
            with record_activity("sync", *self._key, self._log) as log:
                self._grid.synchronize(*self._key, log)
        return self.state()

    def create_snapshot(self, snapshot: str) -> Json:
        with record_activity("snapshot", *self._key, self._log) as log:
            seconds = self._grid.snapshot(*self._key, snapshot)
            log(f"created snapshot {snapshot} of {self._name}")
        return {"snapshot": snapshot, "still_seconds": round(seconds, 2)}

    def snapshots(self) -> Json:
        return {"snapshots": self._grid.snapshots(*self._key)}

    def restore_snapshot(self, snapshot: str) -> Json:
        self.state()
        return self._change("restore", lambda log: self._grid.restore(*self._key, snapshot, log))

    def pause(self) -> None:
        self._grid.idle_controller.pause(*self._key)

    def resume(self) -> Json:
        return {"environments": [self._grid.idle_controller.resume(*self._key).to_dict()]}

    def deactivate(self) -> None:
        with record_activity("deactivate", *self._key, self._log):
            self._grid.deactivate(*self._key)

    def delete(self) -> None:
        self.state()
        with record_activity("delete", *self._key, self._log):
            self._grid.delete(*self._key)

    def _change(self, kind: str, action: Callable[[Log], BranchEnvironment]) -> Json:
        with record_activity(kind, *self._key, self._log) as log:
            return _summary(action(log))


def resume_all(log: Log) -> Json:
    """Start every environment that was not paused explicitly."""
    return {"environments": [item.to_dict() for item in local_integration().idle_controller.resume_all(log)]}


def _summary(environment: BranchEnvironment) -> Json:
    return {**environment.to_dict(), "url": environment.url}
