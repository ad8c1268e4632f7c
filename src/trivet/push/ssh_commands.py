# SPDX-License-Identifier: GPL-3.0-or-later
"""What a developer may have done by ``ssh git@GRID VERB …``: commands of ``trivet`` for the branches of their projects.

The forced command of a key hands over who asks, and what for. This runs as root: it takes the table's verbs, each
with the options that it names and no other, checks the role, and becomes ``trivet``. Standard library alone, since a
shell waits for it.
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
"""The parent of a branch that names none, as ``trivet environment create`` has it."""
CONSOLE = "console"
VERBS: Mapping[str, Verb] = {
    **{name: verb for name, verb in action_table.VERBS.items() if not verb.cluster},
    CONSOLE: Verb(VIEWER, {}, branch=False),
}
"""Those of the table that SSH offers, and the way into the console."""
_VERB = re.compile(
    rf"\s*(?P<verb>{'|'.join(sorted(map(re.escape, VERBS), key=len, reverse=True))})(?:\s+(?P<rest>.*))?", re.S
)
_WORD = re.compile(r"\s*(?P<word>[^\s'\"\\]+)(?:\s+(?P<rest>.*))?", re.S)


def is_asked(command: str) -> bool:
    """Whether a client asks for one of the verbs."""
    return _VERB.fullmatch(command) is not None


def granted(settings: Settings, registry: Registry, person: str, asked: str) -> list[str]:
    """The arguments of ``trivet`` for what somebody asks for.

    Args:
        person: by the name of a key.
        asked: what the client sent, as a shell would read it.

    Raises:
        InputError: it is none of the verbs, has another option, or is not that person's to do.
    """
    if (found := _VERB.fullmatch(asked)) is None:
        raise InputError(f"this account takes {', '.join(VERBS)}")
    name, verb, rest = found["verb"], VERBS[found["verb"]], found["rest"] or ""
    if name == CONSOLE:
        if rest.strip():
            raise InputError(f"{CONSOLE} takes nothing more")
        return ["desk", "link"]
    if not verb.branch:
        project = _project(settings, person, rest.strip())
        project.need(person, verb.role, "")
        return [*name.split(), "--project", project.name]
    options, words, raw = _parted(name, verb, rest)
    if not words:
        raise InputError(f"name the branch: {name} BRANCH")
    project, branch = _place(settings, registry, person, words[0])
    for one in (branch, *_copied(name, words, registry, project.name, branch)):
        project.need(person, verb.role, one)
    if verb.rest:
        # As SSH has it: one text for a shell. The client of a database takes it as one query.
        words = [words[0], *(([raw] if name == "db sql" else ["sh", "-c", raw]) if raw else [])]
    return [*name.split(), *verb.added, *options, "--", f"{project.name}:{branch}", *words[1:]]


def _copied(name: str, words: list[str], registry: Registry, project: str, branch: str) -> tuple[str, ...]:
    """The branch whose data come into another one by this."""
    if name == action_table.BRANCH:
        return (words[1] if len(words) > 1 else FIRST,)
    if not VERBS[name].from_parent:
        return ()
    found = registry.find(project, branch)
    return (found.parent,) if found and found.parent else ()


def _parted(name: str, verb: Verb, rest: str) -> tuple[list[str], list[str], str]:
    """The options, the words, and what the application gets as it is."""
    options: list[str] = []
    words: list[str] = []
    if verb.rest:
        while found := _WORD.fullmatch(rest):
            word, rest = found["word"], found["rest"] or ""
            if not word.startswith("-"):
                return options, [word], rest.removeprefix("-- ").strip()
            options += _option(name, verb, word)
            if verb.options[word] and (value := _WORD.fullmatch(rest)):
                options.append(value["word"])
                rest = value["rest"] or ""
        return options, words, ""
    try:
        left = shlex.split(rest)
    except ValueError as error:
        raise InputError(f"{name}: {error}") from error
    while left:
        word = left.pop(0)
        if word.startswith("-"):
            options += _option(name, verb, word)
            options += [left.pop(0)] if verb.options[word] and left else []
        else:
            words.append(word)
    return options, words, ""


def _option(name: str, verb: Verb, word: str) -> list[str]:
    if word not in verb.options:
        raise InputError(f"{name} takes {', '.join(verb.options) or 'no options'} here, and not {word}")
    return [word]


def _project(settings: Settings, person: str, name: str) -> Project:
    """The project of a name, or the only one that somebody has; those of others are as unknown as none."""
    mine = {item.name: item for item in settings.projects.values() if person in item.pushers}
    if not name and len(mine) == 1:
        return next(iter(mine.values()))
    if name not in mine:
        raise InputError(f"{person} has {f'no project {name}' if name else 'several projects'}: {', '.join(mine)}")
    return mine[name]


def _place(settings: Settings, registry: Registry, person: str, name: str) -> tuple[Project, str]:
    """The project and the branch of a name: BRANCH, PROJECT:BRANCH, or as the host of an environment begins."""
    before, colon, branch = name.partition(":")
    project, branch = (before, branch) if colon else ("", name)
    known = {item.id: item for item in registry.list()}
    if branch in known:
        project, branch = known[branch].project, known[branch].branch
    if branch in known:
        # ``trivet`` would take it for that environment, whoever's it is.
        raise InputError(f"the branch {branch} has the name of another environment", "push it under another name")
    return _project(settings, person, project), branch


def told(error: InputError) -> list[str]:
    """What a client is told of a refusal: why, and what to do."""
    return [f"E: {error.message}", *([f"  next: {error.next_command}"] if error.next_command else [])]


def main() -> None:
    """Become ``trivet``, or say why not."""
    person, asked = sys.argv[1:3]
    try:
        words = granted(read_settings(), Registry(environments_directory()), person, asked)
    except InputError as error:
        print(*told(error), sep="\n", file=sys.stderr)
        sys.exit(1)
    os.execve(TRIVET, [TRIVET, *words], {**os.environ, PERSON_VARIABLE: to_variable(person)})


if __name__ == "__main__":
    main()
