# SPDX-License-Identifier: GPL-3.0-or-later
"""Handle ``ssh git@GRID COMMAND …``, with which developers run ``trivet`` commands on their projects' branches.

The key's forced command passes the user and the command line. This module runs as root: it accepts only the listed
actions and their listed options, checks the user's role, and executes ``trivet``. It uses only the standard library,
to start quickly.
"""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Mapping

from trivet.branches.state import Registry
from trivet.errors import InputError
from trivet.model import action_table
from trivet.model.action import Action
from trivet.model.roles import ADMIN, USER_VARIABLE, VIEWER, encode_user
from trivet.paths import environments_directory
from trivet.push.settings import Project, Settings, read_settings

TRIVET = "/usr/local/sbin/trivet"
DEFAULT_PARENT = "main"
"""The default parent of a new branch, as in ``trivet environment create``."""
CONSOLE = "console"
ALIASES = {"environment pause": "environment sleep", "environment resume": "environment wake"}
"""The key in the action table for each alternative spelling."""
SSH_ACTIONS: Mapping[str, Action] = {
    **{name: action for name, action in action_table.ACTIONS.items() if not action.cluster},
    **{alias: action_table.ACTIONS[name] for alias, name in ALIASES.items()},
    CONSOLE: Action(VIEWER, {}, branch=False),
}
"""The actions offered over SSH, including the one that prints a sign-in link for the console."""
_COMMAND = re.compile(
    rf"\s*(?P<verb>{'|'.join(sorted(map(re.escape, SSH_ACTIONS), key=len, reverse=True))})(?:\s+(?P<rest>.*))?", re.S
)
_WORD = re.compile(r"\s*(?P<word>[^\s'\"\\]+)(?:\s+(?P<rest>.*))?", re.S)


def is_ssh_command(command: str) -> bool:
    return _COMMAND.fullmatch(command) is not None


def authorize(settings: Settings, registry: Registry, user: str, command: str) -> list[str]:
    """Authorize a user's command line and return the arguments for ``trivet``.

    Raises:
        InputError: The action or an option is not allowed, or the user lacks the role.
    """
    if (match := _COMMAND.fullmatch(command)) is None:
        raise InputError(f"this account accepts only {', '.join(SSH_ACTIONS)}")
    name, action, rest = match["verb"], SSH_ACTIONS[match["verb"]], match["rest"] or ""
    if name == CONSOLE:
        if rest.strip():
            raise InputError(f"{CONSOLE} takes no arguments")
        return ["desk", "link"]
    options, positionals, passthrough = _split_arguments(name, action, rest)
    if not action.branch:
        project = _resolve_project(settings, user, " ".join(positionals))
        project.require_role(user, action.role, "")
        return [*name.split(), *options, "--project", project.name]
    if not positionals:
        raise InputError(f"missing branch; usage: {name} BRANCH")
    project, branch = _resolve_branch(settings, registry, user, positionals[0])
    for affected_branch in (branch, *_source_branches(name, positionals, registry, project.name, branch)):
        for role_branch in registry.role_branches(project.name, affected_branch):
            project.require_role(user, action.role, role_branch)
    if branch in project.branches and set(options) & set(action.admin_options):
        project.require_role(user, ADMIN, branch)
    if action.rest:
        # As with plain SSH, the rest is one string for a shell. For `db sql` it is one query.
        positionals = [
            positionals[0],
            *(([passthrough] if name == "db sql" else ["sh", "-c", passthrough]) if passthrough else []),
        ]
    return [
        *ALIASES.get(name, name).split(),
        *action.added,
        *options,
        "--",
        f"{project.name}:{branch}",
        *positionals[1:],
    ]


def _source_branches(
    name: str, positionals: list[str], registry: Registry, project: str, branch: str
) -> tuple[str, ...]:
    """Return the branch whose data the action copies, if any."""
    if name == action_table.BRANCH:
        return (positionals[1] if len(positionals) > 1 else DEFAULT_PARENT,)
    if not SSH_ACTIONS[name].from_parent:
        return ()
    environment = registry.find(project, branch)
    return (environment.parent,) if environment and environment.parent else ()


def _split_arguments(name: str, action: Action, rest: str) -> tuple[list[str], list[str], str]:
    """Split a command line into options, positional arguments, and the text passed unchanged to the application."""
    options: list[str] = []
    positionals: list[str] = []
    if action.rest:
        while match := _WORD.fullmatch(rest):
            argument, rest = match["word"], match["rest"] or ""
            if not argument.startswith("-"):
                return options, [argument], rest.removeprefix("-- ").strip()
            options += _check_option(name, action, argument)
            if action.options[argument] and (value := _WORD.fullmatch(rest)):
                options.append(value["word"])
                rest = value["rest"] or ""
        return options, positionals, ""
    try:
        remaining = shlex.split(rest)
    except ValueError as error:
        raise InputError(f"{name}: {error}") from error
    while remaining:
        argument = remaining.pop(0)
        if argument.startswith("-"):
            options += _check_option(name, action, argument)
            if action.options[argument]:
                if not remaining:
                    raise InputError(f"{argument} needs a value")
                options.append(remaining.pop(0))
        else:
            positionals.append(argument)
    return options, positionals, ""


def _check_option(name: str, action: Action, option: str) -> list[str]:
    if option not in action.options:
        raise InputError(
            f"{option} is not allowed over SSH; {name} accepts {', '.join(action.options) or 'no options'}"
        )
    return [option]


def _resolve_project(settings: Settings, user: str, name: str) -> Project:
    """Return the named project, or the user's only one. Other users' projects are reported as if they did not exist."""
    accessible = {item.name: item for item in settings.projects.values() if user in item.pushers}
    if not name and len(accessible) == 1:
        return next(iter(accessible.values()))
    if name not in accessible:
        raise InputError(f"{user} has {f'no project {name}' if name else 'several projects'}: {', '.join(accessible)}")
    return accessible[name]


def _resolve_branch(settings: Settings, registry: Registry, user: str, name: str) -> tuple[Project, str]:
    """Resolve BRANCH, PROJECT:BRANCH or an environment id to a project and a branch."""
    prefix, colon, branch = name.partition(":")
    project, branch = (prefix, branch) if colon else ("", name)
    environments = {item.id: item for item in registry.list()}
    if branch in environments:
        project, branch = environments[branch].project, environments[branch].branch
    if branch in environments:
        # ``trivet`` would resolve the name to that environment, regardless of who owns it.
        raise InputError(f"the branch {branch} has the name of another environment", "push it under another name")
    return _resolve_project(settings, user, project), branch


def format_error(error: InputError) -> list[str]:
    return [f"E: {error.message}", *([f"  next: {error.next_command}"] if error.next_command else [])]


def main() -> None:
    """Execute ``trivet``, or print why the request is refused."""
    user, command = sys.argv[1:3]
    try:
        arguments = authorize(read_settings(), Registry(environments_directory()), user, command)
    except InputError as error:
        print(*format_error(error), sep="\n", file=sys.stderr)
        sys.exit(1)
    os.execve(TRIVET, [TRIVET, *arguments], {**os.environ, USER_VARIABLE: encode_user(user)})


if __name__ == "__main__":
    main()
