# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolve branch names, forward commands to the grid machine, and record actions on branch environments."""

from __future__ import annotations

import getpass
import json
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from socket import gethostname
from typing import Any, TypeVar

from trivet.branches import router
from trivet.branches.auto_resume import AutoResumeService
from trivet.branches.containers import APPLICATION, Containers, select_member
from trivet.branches.deploy import as_environment
from trivet.branches.lifecycle import Integration
from trivet.branches.names import environment_id
from trivet.branches.settings import Settings
from trivet.branches.state import BranchEnvironment
from trivet.branches.versions import inherited_from
from trivet.containers.exec import exec_program
from trivet.errors import InputError, RemoteError, TrivetError
from trivet.machines.ansible import has_inventory, load_environment
from trivet.machines.remote import NodeCommand, Nodes, node_command
from trivet.model import Environment, ExecTransport, Node
from trivet.model.roles import USER_VARIABLE, Administrator, decode_user, encode_user
from trivet.operations.build_settings import first_environment, project_settings
from trivet.paths import environments_directory
from trivet.push import activity
from trivet.push.activity import Activity
from trivet.push.merge import Branches
from trivet.push.preview_store import check_not_reserved
from trivet.push.ref_checks import check_ref_names
from trivet.push.refs import BRANCH, Push
from trivet.push.settings import ACTIVITIES, FILE, Project, read_settings

SEPARATOR = ":"
"""Separates a project from a branch. Git does not allow it in branch names."""
RESUME_TIMEOUT_SECONDS = 180.0

Log = Callable[[str], None]
"""Called with each log line."""
IntegrationType = TypeVar("IntegrationType", bound=Integration)


def local_integration() -> Integration:
    """Return this machine's branch environments, with the settings of the ``grid`` role if it has run."""
    return local_integration_as(Integration)


def local_integration_as(kind: type[IntegrationType]) -> IntegrationType:
    """Like :func:`local_integration`, but return an instance of the given subclass."""
    settings = Settings()
    if FILE.is_file():
        grid_settings = read_settings()
        settings = Settings(domain=grid_settings.domain, machines=grid_settings.machines)
    return kind(environments_directory(), settings, project_settings, _inherited_settings)


def _inherited_settings(project: str) -> dict[str, Any]:
    environment = first_environment(project)
    return inherited_from(environment) if environment else {}


# Names


def resolve_branch(integration: Integration, name: str, project: str = "") -> tuple[str, str]:
    """Return the project and the branch that a name refers to.

    Args:
        name: BRANCH, PROJECT:BRANCH, or the environment ID that appears in its host name.
        project: A project or one of its environments. Required if ``name`` has none and there are several.
    """
    project, branch = _split_name(name, project)
    for item in integration.registry.list():
        if item.id == branch:
            return item.project, item.branch
    return resolve_project(integration, project), branch


def qualified_branch(name: str, project: str) -> str:
    """Return the branch as PROJECT:BRANCH."""
    return SEPARATOR.join(resolve_branch(local_integration(), name, project))


def is_branch(integration: Integration, name: str) -> bool:
    """Return whether a name refers to a branch environment rather than to an inventory."""
    return SEPARATOR in name or any(item.id == name for item in integration.registry.list())


def _split_name(name: str, project: str) -> tuple[str, str]:
    """Split PROJECT:BRANCH. A name without a project gets the given one."""
    prefix, separator, branch = name.partition(SEPARATOR)
    return (prefix, branch) if separator else (project, name)


def resolve_project(integration: Integration, name: str) -> str:
    """Resolve a project or environment name to a project. An empty name selects the only project."""
    known = _projects(integration)
    if name:
        return known.get(name, name)
    if len(projects := sorted(set(known.values()))) != 1:
        raise InputError(f"specify a project; available: {', '.join(projects) or 'none'}", "add --project NAME")
    return projects[0]


def _projects(integration: Integration) -> dict[str, str]:
    """Map the names of this machine's projects, and of the environments that they deploy to, to project names."""
    projects = {item.project: item.project for item in integration.registry.list()}
    for project in _configured_projects().values():
        projects |= {**dict.fromkeys(project.branches.values(), project.name), project.name: project.name}
    return projects


def _configured_projects() -> Mapping[str, Project]:
    return read_settings().projects if FILE.is_file() else {}


def _remote_environment(integration: Integration, project: str) -> Environment | None:
    """Return the environment whose grid machine hosts the project, or None if this machine hosts it."""
    if not project or project in _projects(integration) or FILE.is_file() or not has_inventory(project):
        return None
    return load_environment(project)


def _grid_node(environment: Environment) -> Node:
    if environment.grid is None:
        raise InputError(f"{environment.name} has no grid machine (group trivet_grid of {environment.inventory})")
    return environment.grid


def run_on_grid(environment: Environment, argv: list[str], timeout_seconds: float) -> str:
    """Run ``trivet ARGV`` on the environment's grid machine, and return its output."""
    grid = _grid_node(environment)
    with Nodes(environment) as nodes:
        result = nodes.run(grid, ["trivet", *argv], timeout_seconds)
    if result.code != 0:
        raise RemoteError(f"{grid.name}: {result.error or result.output.strip()}")
    return result.output


def grid_command(name: str, project: str, argv: Sequence[str], *, terminal: bool) -> NodeCommand | None:
    """Return the SSH command that runs ``trivet ARGV`` on the grid machine, or None if this is that machine.

    Args:
        name: A branch, as for :func:`resolve_branch`.
    """
    prefix = _split_name(name, project)[0]
    environment = _remote_environment(local_integration(), prefix)
    if environment is None:
        return None
    # The grid machine identifies an environment by its label, not by its path on this machine.
    labelled = [
        environment.label + argument.removeprefix(prefix) if argument.partition(SEPARATOR)[0] == prefix else argument
        for argument in argv
    ]
    command = ["env", f"{USER_VARIABLE}={encode_user(acting_person())}", "trivet", *labelled]
    return node_command(_grid_node(environment), command, terminal=terminal)


def acting_person() -> str:
    """Return the current user: the name of a push key, or the administrator who ran the command."""
    person = decode_user(os.environ.get(USER_VARIABLE, ""))
    if not person:
        return Administrator(f"{os.environ.get('SUDO_USER') or getpass.getuser()}@{gethostname()}")
    # An older controller connects as root and does not mark administrators. Key names never contain "@".
    return Administrator(person) if "@" in person and "SSH_CONNECTION" in os.environ else person


# Actions


@contextmanager
def record_activity(kind: str, project: str, branch: str, log: Log, *, commit: str = "") -> Iterator[Log]:
    """Record an action on a branch environment as an activity, with its log, user and result.

    Nothing is recorded if the ``grid`` role has not run here, or if the console already records the action.
    """
    if not ACTIVITIES.is_dir() or activity.ACTIVITY_VARIABLE in os.environ:
        yield log
        return
    push = Push(branch, environment_id(project, branch), "", commit)
    record = Activity.begin(ACTIVITIES, log, kind=kind, project=project, push=push, by=acting_person())
    try:
        yield record.line
    except BaseException as error:
        record.end(activity.FAILED, error.message if isinstance(error, TrivetError) else type(error).__name__)
        raise
    record.end(activity.DONE, f"{kind} of {branch}: done")


def parent_of(integration: Integration, project: str, branch: str) -> str:
    """Return a branch's parent, or raise InputError."""
    parent = integration.registry.get(project, branch).parent
    if parent is None:
        raise InputError(
            f"{branch} has no parent: it was created without data", "trivet environment merge BRANCH TARGET"
        )
    return parent


def merge_branch(project: str, source: str, target: str, log: Log) -> str:
    """Merge one branch into another, which deploys it like a push. Return the target's new commit.

    Raises:
        InputError: This machine has no repository of the project, there is nothing to merge, or the merge conflicts.
        ChangeHalted: The deploy failed. The target is unchanged.
    """
    return Branches(read_settings().project(project).repository, acting_person()).merge(source, target, log)


def check_branch_name(project: str, branch: str) -> None:
    """Raise InputError if the name is a preview's, or Git cannot store it alongside the project's branches."""
    check_not_reserved(project, branch)
    if project in (projects := _configured_projects()):
        check_ref_names([f"{BRANCH}{branch}"], Branches(projects[project].repository, acting_person()).refs())


def create_git_branch(project: str, branch: str, parent: str, log: Log) -> None:
    """Create the Git branch at its parent's commit. Do nothing if Git has neither branch."""
    if project not in (projects := _configured_projects()):
        return
    branches = Branches(projects[project].repository, acting_person())
    if not branches.begin(branch, parent) and (commit := branches.commit(branch)) != branches.commit(parent):
        log(f"W: the Git branch {branch} already exists at {commit}: push or merge to deploy its code")


def describe_environment(integration: Integration, project: str, branch: str) -> dict[str, Any]:
    """Return an environment's state, URL, HTTP login and containers, and its machine if the grid has several."""
    environment = integration.registry.get(project, branch)
    machines, lost = integration.settings.machines, not integration.members.is_reachable(environment.member)
    return {
        **environment.to_dict(),
        "url": environment.url,
        "login": router.login(),
        "machine": machines.display_name(environment.member) if machines.others else "",
        "lost": lost,
        "containers": {} if lost else Containers(environment).states(),
    }


def serve_auto_resume(idle_seconds: float, cron_seconds: float, port: int) -> None:
    """Pause idle environments, and resume them for requests and crons. Never returns.

    Args:
        idle_seconds: The idle time before an environment is paused; 0 disables pausing.
        cron_seconds: The minimum pause before an environment is resumed for its crons; 0 disables that.
        port: The local port that the router connects to.
    """
    AutoResumeService(local_integration(), idle_seconds, cron_seconds, port).serve()


# Application access


def locate_environment(name: str) -> Environment:
    """Load an inventory or a branch environment for running commands in it. A paused branch is resumed.

    Args:
        name: ENV or PROJECT:BRANCH. On the grid machine, also the environment ID of a branch.
    """
    integration = local_integration()
    if not is_branch(integration, name):
        return load_environment(name)
    remote = _remote_environment(integration, _split_name(name, "")[0])
    if remote is None:
        project, branch = resolve_branch(integration, name)
        if (inventory := inventory_of(project, branch)) is not None:
            return load_environment(inventory)
        return _with_exec_transport(integration.idle_controller.resume(project, branch), None, "")
    output = run_on_grid(remote, ["environment", "wake", name, "--json"], RESUME_TIMEOUT_SECONDS)
    response = json.loads(output.splitlines()[-1])
    return _with_exec_transport(
        BranchEnvironment.from_dict(response["environments"][0]), remote.grid, f"{remote.label}{SEPARATOR}"
    )


def inventory_of(project: str, branch: str) -> str | None:
    """Return the inventory that a branch deploys to, or None if it has a branch environment."""
    projects = _configured_projects()
    return projects[project].branches.get(branch) if project in projects else None


def _with_exec_transport(branch: BranchEnvironment, machine: Node | None, prefix: str) -> Environment:
    """Wrap a branch environment as an Environment that is accessed through Incus and labeled for commands."""
    environment = as_environment(branch)
    client = (*select_member(branch.member), *exec_program(is_local=machine is None))
    transport = ExecTransport((*client, f"--project={branch.incus_project}", APPLICATION), machine)
    nodes = tuple(replace(node, door=transport) for node in environment.nodes)
    return replace(environment, nodes=nodes, inventory=Path(f"{prefix}{branch.id}"))
