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
from trivet.model.action import Verb
from trivet.model.roles import PERSON_VARIABLE, VIEWER, to_variable
from trivet.paths import environments_directory
from trivet.push.settings import Project, Settings, read_settings

TRIVET = "/usr/local/sbin/trivet"
FIRST = "main"
"""The default parent of a new branch, as in ``trivet environment create``."""
CONSOLE = "console"
ALIASES = {"environment pause": "environment sleep", "environment resume": "environment wake"}
"""The key in the action table for each alternative spelling."""
VERBS: Mapping[str, Verb] = {
    **{name: action for name, action in action_table.VERBS.items() if not action.cluster},
    **{alias: action_table.VERBS[name] for alias, name in ALIASES.items()},
    CONSOLE: Verb(VIEWER, {}, branch=False),
}
"""The actions offered over SSH, including the one that prints a sign-in link for the console."""
_VERB = re.compile(
    rf"\s*(?P<verb>{'|'.join(sorted(map(re.escape, VERBS), key=len, reverse=True))})(?:\s+(?P<rest>.*))?", re.S
)
_WORD = re.compile(r"\s*(?P<word>[^\s'\"\\]+)(?:\s+(?P<rest>.*))?", re.S)


def is_asked(command: str) -> bool:
    """Return whether a command line starts with one of the actions."""
    return _VERB.fullmatch(command) is not None


def granted(settings: Settings, registry: Registry, person: str, asked: str) -> list[str]:
    """Authorize a user's command line and return the arguments for ``trivet``.

    Raises:
        InputError: The action or an option is not allowed, or the user lacks the role.
    """
    if (match := _VERB.fullmatch(asked)) is None:
        raise InputError(f"this account accepts only {', '.join(VERBS)}")
    name, action, rest = match["verb"], VERBS[match["verb"]], match["rest"] or ""
    if name == CONSOLE:
        if rest.strip():
            raise InputError(f"{CONSOLE} takes no arguments")
        return ["desk", "link"]
    if not action.branch:
        project = _project(settings, person, rest.strip())
        project.need(person, action.role, "")
        return [*name.split(), "--project", project.name]
    options, positionals, passthrough = _parted(name, action, rest)
    if not positionals:
        raise InputError(f"missing branch; usage: {name} BRANCH")
    project, branch = _place(settings, registry, person, positionals[0])
    for affected_branch in (branch, *_copied(name, positionals, registry, project.name, branch)):
        project.need(person, action.role, affected_branch)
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


def _copied(name: str, words: list[str], registry: Registry, project: str, branch: str) -> tuple[str, ...]:
    """Return the branch whose data the action copies, if any."""
    if name == action_table.BRANCH:
        return (words[1] if len(words) > 1 else FIRST,)
    if not VERBS[name].from_parent:
        return ()
    environment = registry.find(project, branch)
    return (environment.parent,) if environment and environment.parent else ()


def _parted(name: str, verb: Verb, rest: str) -> tuple[list[str], list[str], str]:
    """Split a command line into options, positional arguments, and the text passed unchanged to the application."""
    options: list[str] = []
    positionals: list[str] = []
    if verb.rest:
        while match := _WORD.fullmatch(rest):
            argument, rest = match["word"], match["rest"] or ""
            if not argument.startswith("-"):
                return options, [argument], rest.removeprefix("-- ").strip()
            options += _option(name, verb, argument)
            if verb.options[argument] and (value := _WORD.fullmatch(rest)):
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
            options += _option(name, verb, argument)
            options += [remaining.pop(0)] if verb.options[argument] and remaining else []
        else:
            positionals.append(argument)
    return options, positionals, ""


def _option(name: str, verb: Verb, word: str) -> list[str]:
    if word not in verb.options:
        raise InputError(f"{word} is not allowed over SSH; {name} accepts {', '.join(verb.options) or 'no options'}")
    return [word]


def _project(settings: Settings, person: str, name: str) -> Project:
    """Return the named project, or the user's only one. Other users' projects are reported as if they did not exist."""
    accessible = {item.name: item for item in settings.projects.values() if person in item.pushers}
    if not name and len(accessible) == 1:
        return next(iter(accessible.values()))
    if name not in accessible:
        raise InputError(
            f"{person} has {f'no project {name}' if name else 'several projects'}: {', '.join(accessible)}"
        )
    return accessible[name]


def _place(settings: Settings, registry: Registry, person: str, name: str) -> tuple[Project, str]:
    """Resolve BRANCH, PROJECT:BRANCH or an environment id to a project and a branch."""
    prefix, colon, branch = name.partition(":")
    project, branch = (prefix, branch) if colon else ("", name)
    environments = {item.id: item for item in registry.list()}
    if branch in environments:
        project, branch = environments[branch].project, environments[branch].branch
    if branch in environments:
        # ``trivet`` would resolve the name to that environment, regardless of who owns it.
        raise InputError(f"the branch {branch} has the name of another environment", "push it under another name")
    return _project(settings, person, project), branch


def told(error: InputError) -> list[str]:
    """Format an error and its next command for the client."""
    return [f"E: {error.message}", *([f"  next: {error.next_command}"] if error.next_command else [])]


def main() -> None:
    """Execute ``trivet``, or print why the request is refused."""
    user, command = sys.argv[1:3]
    try:
        arguments = granted(read_settings(), Registry(environments_directory()), user, command)
    except InputError as error:
        print(*told(error), sep="\n", file=sys.stderr)
        sys.exit(1)
    os.execve(TRIVET, [TRIVET, *arguments], {**os.environ, PERSON_VARIABLE: to_variable(user)})


if __name__ == "__main__":
    main()
