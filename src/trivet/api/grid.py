# SPDX-License-Identifier: GPL-3.0-or-later
"""Branch environments, and the machines that host them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from typing import Any, TypeVar

from trivet.changes.run.events import Listener, ignore_event, log_to
from trivet.operations import activities, branches, grid
from trivet.operations.branches import LocalBranch
from trivet.operations.grid_proxy import on_grid
from trivet.operations.webhooks import webhook_of

Result = TypeVar("Result")


@dataclass(frozen=True, slots=True)
class Grid:
    """The machines that host branch environments. Methods return the data that commands print with ``--json``.

    Attributes:
        project: On a grid machine, the project's name. On a controller, the name of one of the project's
            environments; the methods then reach the grid machine over SSH.
    """

    project: str = ""

    def branch(self, name: str) -> Branch:
        """Return a ``Branch`` of the project, even if its environment does not exist yet."""
        return Branch(name, self.project)

    def environments(self) -> dict[str, Any]:
        """List the branch environments, and the state files that cannot be read."""
        argv = ["environment", "list", "--json", "--project", self.project]
        return self._run(argv, lambda: branches.list_all(self.project))

    def resume_all(self, *, listener: Listener = ignore_event) -> dict[str, Any]:
        """Start every branch environment that was not paused explicitly."""
        argv = ["environment", "wake", "--all", "--json"]
        return self._run(argv, lambda: branches.resume_all(log_to(listener)), listener)

    def activities(self, environment: str = "", *, limit: int = 20) -> list[dict[str, Any]]:
        """List the pushes and other actions on ENV or PROJECT:BRANCH, newest first."""
        return activities.list_activities(environment or self.project, limit)

    def activity_log(self, environment: str = "", activity: str = "") -> str:
        """Return the log of an activity, by default the newest one."""
        return activities.log(environment or self.project, activity)

    def webhook(self) -> dict[str, Any]:
        """Return the webhook URL, secret and deploy key for GitHub or GitLab."""
        return self._run(["project", "webhook", "--json", self.project], lambda: webhook_of(self.project).to_dict())

    def machines(self) -> list[dict[str, Any]]:
        """List each machine's state, memory and number of environments."""
        return self._run(self._argv("list", "--json"), lambda: {"machines": grid.list_machines(grid.local_grid())})[
            "machines"
        ]

    def evacuate(self, machine: str, *, accept_data_loss: bool = False, listener: Listener = ignore_event) -> None:
        """Move all environments off a machine. If the machine is lost, restart them from their last replicas."""
        argv = self._argv("evacuate", machine, "--json", *["--yes"] * accept_data_loss)
        self._run(argv, lambda: grid.evacuate(machine, log_to(listener), accept_data_loss=accept_data_loss), listener)

    def readmit(self, machine: str) -> None:
        """Let an evacuated machine host environments again."""
        self._run(self._argv("restore", machine), lambda: grid.local_grid().readmit(machine))

    def replicate(self, *, listener: Listener = ignore_event) -> None:
        """Copy the data of each environment to another machine."""
        self._run(self._argv("replicate", "--json"), lambda: grid.replicate(log_to(listener)), listener)

    def renew_certificate(self, *, retry: bool = False) -> dict[str, Any]:
        """Order the TLS certificate for branch environments if due. The result's ``failure`` reports a failed order."""
        argv = self._argv("certificate", "--json", *["--retry"] * retry)
        return self._run(argv, lambda: asdict(grid.renew_certificate(retry=retry)))

    def _argv(self, *argv: str) -> list[str]:
        return ["grid", *argv, "--env", self.project]

    def _run(self, argv: Sequence[str], local: Callable[[], Result], listener: Listener = ignore_event) -> Result:
        return on_grid("", self.project, argv, local, log_to(listener))


@dataclass(frozen=True, slots=True)
class Branch:
    """A branch environment. For its database, mounts and logs, use ``Environment.locate("PROJECT:BRANCH")``.

    Attributes:
        name: The branch, or PROJECT:BRANCH.
        project: See ``Grid.project``.
    """

    name: str
    project: str = ""

    def create(self, parent: str = "main", *, listener: Listener = ignore_event) -> dict[str, Any]:
        """Create the environment with a copy of its parent's code and data."""
        return self._run(["branch", "--json"], [self.name, parent], lambda local: local.create(parent), listener)

    def push(self, source: str, *, application: str = "", listener: Listener = ignore_event) -> dict[str, Any]:
        """Build and deploy a directory or commit on the grid machine."""
        command = ["environment", "push", "--json", "--application", application]
        return self._run(command, [source, self.name], lambda local: local.push(source, application), listener)

    def info(self) -> dict[str, Any]:
        """Return the environment's state, release, URL and containers."""
        return self._action("info --json", LocalBranch.info)

    def activate(self, *, listener: Listener = ignore_event) -> dict[str, Any]:
        """Recreate an inactive environment with its parent's current data."""
        return self._action("activate --json", LocalBranch.activate, listener=listener)

    def redeploy(self, *, listener: Listener = ignore_event) -> dict[str, Any]:
        """Deploy the active release again, with the current variables."""
        return self._action("redeploy --json", LocalBranch.redeploy, listener=listener)

    def merge(self, target: str = "", *, listener: Listener = ignore_event) -> dict[str, Any]:
        """Merge this branch into ``target``, by default its parent, and deploy the result."""
        return self._action("merge --json", lambda local: local.merge(target), target, listener=listener)

    def sync(self, *, code: bool = False, data: bool = False, listener: Listener = ignore_event) -> dict[str, Any]:
        """Merge the parent's code, replace all data with the parent's, or both."""
        scope = ["code"] * code + ["data"] * data
        return self._action(
            "sync --json --yes", lambda local: local.sync(code=code, data=data), *scope, listener=listener
        )

    def create_snapshot(self, name: str) -> dict[str, Any]:
        """Save all of the environment's data as a named snapshot."""
        return self._action("snapshot create --json", lambda local: local.create_snapshot(name), name)

    def snapshots(self) -> dict[str, str]:
        """Return the creation time of each snapshot, by name."""
        return dict(self._action("snapshot list --json", LocalBranch.snapshots)["snapshots"])

    def restore_snapshot(self, name: str, *, listener: Listener = ignore_event) -> dict[str, Any]:
        """Replace all of the environment's data with a snapshot, and redeploy."""
        command = "snapshot restore --json --yes"
        return self._action(command, lambda local: local.restore_snapshot(name), name, listener=listener)

    def pause(self) -> None:
        """Stop the environment's containers until the next request."""
        self._action("sleep", LocalBranch.pause)

    def resume(self) -> dict[str, Any]:
        """Start the environment's containers."""
        return dict(self._action("wake --json", LocalBranch.resume)["environments"][0])

    def deactivate(self) -> None:
        """Remove the environment's containers and data. ``activate`` or a push recreates them."""
        self._action("deactivate --yes", LocalBranch.deactivate)

    def delete(self) -> None:
        """Remove the environment with its data. The branch stays in Git."""
        self._action("delete --yes", LocalBranch.delete)

    def _action(
        self, command: str, action: Callable[[LocalBranch], Result], *arguments: str, listener: Listener = ignore_event
    ) -> Result:
        return self._run(["environment", *command.split()], [self.name, *arguments], action, listener)

    def _run(
        self, command: list[str], arguments: list[str], action: Callable[[LocalBranch], Result], listener: Listener
    ) -> Result:
        argv, log = [*command, "--project", self.project, "--", *arguments], log_to(listener)
        return on_grid(self.name, self.project, argv, lambda: action(LocalBranch(self.name, self.project, log)), log)
