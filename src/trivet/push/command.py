# SPDX-License-Identifier: GPL-3.0-or-later
"""The forced command of a key: fetches, pushes, and the verbs of :mod:`trivet.push.ssh_commands`, for its owner's projects.

OpenSSH starts it for every connection of the account ``git``, whatever the client asked for (sshd(8), *command=*), as
that account and without a right to read anything that Trivet keeps secret. Standard library alone, since it starts for
every fetch.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Mapping

from trivet.errors import InputError
from trivet.model.roles import PERSON_VARIABLE, to_variable
from trivet.push.settings import Project, Settings, read_settings
from trivet.push.ssh_commands import VERBS, is_asked, told

GIT, SUDO = "/usr/bin/git", "/usr/bin/sudo"
ACT = "/usr/local/lib/trivet/act"
"""What the account may run as root beside the hook of a push: it takes who asks, and what for."""
PATH = "/usr/local/bin:/usr/bin:/bin"
_ASKED = re.compile(
    r"git[- ](?P<verb>receive-pack|upload-pack) (?P<quote>'?)/?(?P<project>[a-z][a-z0-9-]{0,38})(?:\.git)?/?(?P=quote)"
)
_TERMINAL = re.compile(r"[A-Za-z0-9][A-Za-z0-9._+-]{0,40}")
_PROTOCOL = re.compile(r"version=[0-9](?::version=[0-9])*")


def asked(command: str) -> tuple[str, str]:
    """The verb of Git and the project that a client asks for; nothing else has a form that fits.

    Args:
        command: what it sent.

    Raises:
        InputError: it is no push and no fetch.
    """
    found = _ASKED.fullmatch(command)
    if found is None:
        raise InputError(f"this account takes `git push`, `git fetch`, and by SSH: {', '.join(VERBS)}")
    return found["verb"], found["project"]


def allowed(settings: Settings, name: str, project: str) -> Project:
    """The project, when that person may use it. A project of others is as unknown as one that is not there.

    Raises:
        InputError: naming those that they may use.
    """
    mine = [item.name for item in settings.projects.values() if name in item.pushers]
    if project not in mine:
        raise InputError(f"{name} has no project {project}; there is {', '.join(mine) or 'none'}")
    return settings.projects[project]


def environment_of(given: Mapping[str, str], name: str) -> dict[str, str]:
    """What Git runs with: nothing of the client's but the version of its protocol.

    Args:
        given: the environment of the connection.
    """
    made = {"PATH": PATH, "HOME": given.get("HOME", "/"), "LANG": "C.UTF-8", PERSON_VARIABLE: to_variable(name)}
    if _PROTOCOL.fullmatch(given.get("GIT_PROTOCOL", "")):
        made["GIT_PROTOCOL"] = given["GIT_PROTOCOL"]
    return made


def terminal_of(given: Mapping[str, str]) -> dict[str, str]:
    """What a verb runs with: nothing of the client's but the kind of its terminal."""
    kind = given.get("TERM", "")
    return {"PATH": PATH, "LANG": "C.UTF-8", "TERM": kind if _TERMINAL.fullmatch(kind) else "dumb"}


def main() -> None:
    """Become Git, or what does one of the verbs; or say why not."""
    name, command = sys.argv[1], os.environ.get("SSH_ORIGINAL_COMMAND", "")
    if is_asked(command):
        os.execve(SUDO, [SUDO, "-n", ACT, name, command], terminal_of(os.environ))
    try:
        verb, project = asked(command)
        repository = allowed(read_settings(), name, project).repository
    except InputError as error:
        print(*told(error), sep="\n", file=sys.stderr)
        sys.exit(1)
    os.execve(GIT, ["git", verb, str(repository)], environment_of(os.environ, name))


if __name__ == "__main__":
    main()
