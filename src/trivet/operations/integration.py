# SPDX-License-Identifier: GPL-3.0-or-later
"""The branch environments of a grid machine: what ``trivet environment create`` and ``trivet environment`` do."""

from __future__ import annotations

import getpass
import json
import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from socket import gethostname
from typing import Any, TypeVar

from trivet.branches import router
from trivet.branches.auto_resume import Waker
from trivet.branches.containers import APPLICATION, Containers, client
from trivet.branches.deploy import as_environment
from trivet.branches.lifecycle import Integration
from trivet.branches.names import environment_id
from trivet.branches.settings import Settings
from trivet.branches.state import BranchEnvironment
from trivet.branches.versions import inherited_from
from trivet.errors import InputError, RemoteError, TrivetError
from trivet.machines.ansible import has_inventory, load_environment
from trivet.machines.remote import NodeCommand, Nodes, node_command
from trivet.model import Environment, ExecTransport, Node
from trivet.model.roles import PERSON_VARIABLE, Administrator, from_variable, to_variable
from trivet.operations.build_settings import first_environment, project_settings
from trivet.paths import environments_directory
from trivet.push import activity
from trivet.push.activity import Activity
from trivet.push.merge import Branches
from trivet.push.ref_checks import refuse_names
from trivet.push.refs import BRANCH, Push
from trivet.push.settings import ACTIVITIES, FILE, read_settings

BETWEEN = ":"
"""Between a project and a branch, in whose name Git takes none."""
WAKE_SECONDS = 180.0

Say = Callable[[str], None]
"""Takes a line of the log."""
Kind = TypeVar("Kind", bound=Integration)


def here() -> Integration:
    """Those of this machine, by the settings that the role ``grid`` wrote, if it did."""
    return integration_here(Integration)


def integration_here(kind: type[Kind]) -> Kind:
    """As :func:`here`, with what a subclass does beside.

    Args:
        kind: the class.
    """
    settings = Settings()
    if FILE.is_file():
        known = read_settings()
        settings = Settings(domain=known.domain, machines=known.machines)
    return kind(environments_directory(), settings, project_settings, _inherited)


def _inherited(project: str) -> dict[str, Any]:
    environment = first_environment(project)
    return inherited_from(environment) if environment else {}


# -------------------------------------------------------------------- names


def named(integration: Integration, name: str, project: str = "") -> tuple[str, str]:
    """The project and the branch that are meant.

    Args:
        name: a branch, PROJECT:BRANCH, or the name of an environment as its host has it.
        project: which one, when the name does not say it: its name, or that of an environment that it goes to.

    Raises:
        InputError: no project is named, and there is none or more than one.
    """
    project, branch = _parted(name, project)
    for item in integration.registry.list():
        if item.id == branch:
            return item.project, item.branch
    return project_of(integration, project), branch


def qualified_branch(name: str, project: str) -> str:
    """The branch as PROJECT:BRANCH."""
    return BETWEEN.join(named(here(), name, project))


def is_branch(integration: Integration, name: str) -> bool:
    """Whether a name is that of a branch environment, and not of one with an inventory."""
    return BETWEEN in name or any(item.id == name for item in integration.registry.list())


def _parted(name: str, project: str) -> tuple[str, str]:
    """What a name says of project and branch."""
    before, between, branch = name.partition(BETWEEN)
    return (before, branch) if between else (project, name)


def project_of(integration: Integration, name: str) -> str:
    """The project of a name, or the only one when it is empty.

    Args:
        name: of the project, or of an environment that it goes to.

    Raises:
        InputError: there is none, or more than one.
    """
    known = _projects(integration)
    if name:
        return known.get(name, name)
    if len(projects := sorted(set(known.values()))) != 1:
        raise InputError(f"name the project; there is {', '.join(projects) or 'none yet'}", "add --project NAME")
    return projects[0]


def _projects(integration: Integration) -> dict[str, str]:
    """The projects of this machine, by their names and by those of the environments that they go to."""
    found = {item.project: item.project for item in integration.registry.list()}
    for project in read_settings().projects.values() if FILE.is_file() else ():
        found |= {**dict.fromkeys(project.branches.values(), project.name), project.name: project.name}
    return found


def _machine_of(integration: Integration, project: str) -> Environment | None:
    """The environment by whose grid machine a project is reached; None when it is this machine.

    Raises:
        InputError: an environment has that name, and no grid machine.
    """
    if not project or project in _projects(integration) or FILE.is_file() or not has_inventory(project):
        return None
    environment = load_environment(project)
    if environment.grid is None:
        raise InputError(f"{environment.name} has no grid machine (group trivet_grid of {environment.inventory})")
    return environment


def passed_on(name: str, project: str, words: Sequence[str], *, terminal: bool) -> NodeCommand | None:
    """The command of this machine that has the grid machine do something; None when this is the one.

    Args:
        name: of a branch, as :func:`named` takes it.
        words: arguments of ``trivet``.
        terminal: whether a person types.

    Raises:
        InputError: there is no such project, and no environment with a grid machine.
    """
    before = _parted(name, project)[0]
    environment = _machine_of(here(), before)
    if environment is None or environment.grid is None:
        return None
    # The grid machine knows an environment by its label, whatever path it has here.
    labelled = [
        environment.label + word.removeprefix(before) if word.partition(BETWEEN)[0] == before else word
        for word in words
    ]
    asked = ["env", f"{PERSON_VARIABLE}={to_variable(acting_person())}", "trivet", *labelled]
    return node_command(environment.grid, asked, terminal=terminal)


def acting_person() -> str:
    """Who acts: by the name of a key, or as an administrator of the machine where it was typed."""
    told = from_variable(os.environ.get(PERSON_VARIABLE, ""))
    if not told:
        return Administrator(f"{os.environ.get('SUDO_USER') or getpass.getuser()}@{gethostname()}")
    # An earlier controller, which comes as root by SSH, has no mark for administrators. No key has such a name.
    return Administrator(told) if "@" in told and "SSH_CONNECTION" in os.environ else told


# -------------------------------------------------------------------- what is done


@contextmanager
def acting(kind: str, project: str, branch: str, say: Say) -> Iterator[Say]:
    """Keep what is done to a branch environment as an activity, with its log, who did it, and how it ended.

    On a machine that the role ``grid`` did not set up nothing is kept. What the console began, it keeps itself.

    Args:
        kind: what is done, such as ``branch``.
        say: takes each line.
    """
    if not ACTIVITIES.is_dir() or activity.KEPT_VARIABLE in os.environ:
        yield say
        return
    push = Push(branch, environment_id(project, branch), "", "")
    kept = Activity.begin(ACTIVITIES, say, kind=kind, project=project, push=push, by=acting_person())
    try:
        yield kept.line
    except TrivetError as error:
        kept.end(activity.FAILED, error.message)
        raise
    except BaseException as error:
        kept.end(activity.FAILED, type(error).__name__)
        raise
    kept.end(activity.DONE, f"{kind} of {branch}: done")


def parent_of(integration: Integration, project: str, branch: str) -> str:
    """The branch that an environment descends from.

    Raises:
        InputError: it has no environment, or no parent.
    """
    parent = integration.registry.get(project, branch).parent
    if parent is None:
        raise InputError(f"{branch} has no parent: it began without data", "trivet environment merge BRANCH TARGET")
    return parent


def merged(project: str, source: str, target: str, say: Say) -> str:
    """Merge a branch into another one of the project's repository, which deploys that one as a push does.

    Args:
        say: takes each line of the push, which is an activity of its own.

    Returns:
        the commit that the target is at.

    Raises:
        InputError: this machine has no repository of the project, there is nothing to merge, or the two conflict.
        ChangeHalted: it did not go live; the target stays where it was.
    """
    return Branches(read_settings().project(project).repository, acting_person()).merge(source, target, say)


def refuse_branch(project: str, branch: str) -> None:
    """Refuse a branch that Git could not have beside another one of the project.

    Raises:
        InputError: naming both.
    """
    if FILE.is_file() and project in (projects := read_settings().projects):
        refuse_names([f"{BRANCH}{branch}"], Branches(projects[project].repository, acting_person()).refs())


def begin_branch(project: str, branch: str, parent: str, say: Say) -> None:
    """Have a branch in the project's repository that begins where its parent is. Nothing where Git has neither."""
    if not FILE.is_file() or project not in (projects := read_settings().projects):
        return
    branches = Branches(projects[project].repository, acting_person())
    if not branches.begin(branch, parent) and (there := branches.commit(branch)) != branches.commit(parent):
        say(f"W: Git has a branch {branch} already, at {there}: push or merge to have its code here")


def described(integration: Integration, project: str, branch: str) -> dict[str, Any]:
    """An environment with its containers, its address on this machine, and the login that its host asks for, if any.

    Where there are several machines, also the one that it lives on, and whether that is lost.

    Raises:
        InputError: the branch has no environment.
    """
    found = integration.registry.get(project, branch)
    machines, lost = integration.settings.machines, not integration.members.answers(found.member)
    return {
        **found.to_dict(),
        "url": found.url,
        "login": router.login(),
        "machine": machines.called(found.member) if machines.others else "",
        "lost": lost,
        "containers": {} if lost else Containers(found).states(),
    }


def serve_waker(idle_seconds: float, cron_seconds: float, port: int) -> None:
    """Wake environments that are asked for or have crons to run, and put idle ones to sleep; for ever.

    Args:
        idle_seconds: after which one sleeps; 0 for never.
        cron_seconds: that one sleeps at least before it is woken for its crons; 0 for never.
        port: of this machine itself, where the router finds it.
    """
    Waker(here(), idle_seconds, cron_seconds, port).serve()


# -------------------------------------------------------------------- from inside


def located(name: str) -> Environment:
    """The environment that is meant, ready to be entered: one of an inventory, or that of a branch, which is woken.

    Args:
        name: ENV, or PROJECT:BRANCH; on the grid machine also the name that a branch's host has.

    Raises:
        InputError: there is none.
        RemoteError: the grid machine does not answer.
    """
    integration = here()
    if not is_branch(integration, name):
        return load_environment(name)
    through = _machine_of(integration, _parted(name, "")[0])
    if through is None:
        project, branch = named(integration, name)
        if (inventory := inventory_of(project, branch)) is not None:
            return load_environment(inventory)
        return _entered(integration.sleeping.wake(project, branch), None, "")
    assert through.grid is not None
    with Nodes(through) as nodes:
        words = ["trivet", "environment", "wake", name, "--json"]
        answer = nodes.run(through.grid, words, WAKE_SECONDS)
    if answer.code != 0:
        raise RemoteError(f"{through.grid.name}: {answer.error or answer.output.strip()}")
    said = json.loads(answer.output.splitlines()[-1])
    return _entered(BranchEnvironment.told(said["environments"][0]), through.grid, f"{through.label}{BETWEEN}")


def inventory_of(project: str, branch: str) -> str | None:
    """The environment with an inventory that a branch goes to; None for one of its own."""
    projects = read_settings().projects if FILE.is_file() else {}
    return projects[project].branches.get(branch) if project in projects else None


def _entered(found: BranchEnvironment, machine: Node | None, prefix: str) -> Environment:
    """A branch environment as one whose node is entered by Incus; it is called by what an operator types for it."""
    environment = as_environment(found)
    door = ExecTransport((*client(found.member), "exec", "--project", found.incus_project, APPLICATION), machine)
    nodes = tuple(replace(node, door=door) for node in environment.nodes)
    return replace(environment, nodes=nodes, inventory=Path(f"{prefix}{found.id}"))
