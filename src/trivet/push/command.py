# SPDX-License-Identifier: GPL-3.0-or-later
"""The forced command of a push key. It allows fetch, push and :mod:`trivet.push.ssh_commands` on the user's projects.

OpenSSH runs it for every connection to the ``git`` account, whatever the client requested (sshd(8), *command=*). That
account cannot read Trivet's secrets. This module starts for every fetch, so it uses only the standard library.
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
"""Apart from the push hook, the only program that the account may run as root. It takes a user and a command."""
PATH = "/usr/local/bin:/usr/bin:/bin"
_ASKED = re.compile(
    r"git[- ](?P<verb>receive-pack|upload-pack) (?P<quote>'?)/?(?P<project>[a-z][a-z0-9-]{0,38})(?:\.git)?/?(?P=quote)"
)
_TERMINAL = re.compile(r"[A-Za-z0-9][A-Za-z0-9._+-]{0,40}")
_PROTOCOL = re.compile(r"version=[0-9](?::version=[0-9])*")


def asked(command: str) -> tuple[str, str]:
    """Return the Git service and the project in a client's command. Reject anything but a push or a fetch."""
    match = _ASKED.fullmatch(command)
    if match is None:
        raise InputError(f"this account accepts only `git push`, `git fetch`, and over SSH: {', '.join(VERBS)}")
    return match["verb"], match["project"]


def allowed(settings: Settings, name: str, project: str) -> Project:
    """Return a project that the user may access. Other users' projects are reported as if they did not exist."""
    accessible = [item.name for item in settings.projects.values() if name in item.pushers]
    if project not in accessible:
        raise InputError(f"{name} has no project {project}; available: {', '.join(accessible) or 'none'}")
    return settings.projects[project]


def environment_of(given: Mapping[str, str], name: str) -> dict[str, str]:
    """Return Git's environment. Only the protocol version is taken from the client's variables."""
    variables = {"PATH": PATH, "HOME": given.get("HOME", "/"), "LANG": "C.UTF-8", PERSON_VARIABLE: to_variable(name)}
    if _PROTOCOL.fullmatch(given.get("GIT_PROTOCOL", "")):
        variables["GIT_PROTOCOL"] = given["GIT_PROTOCOL"]
    return variables


def terminal_of(given: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for an SSH command. Only the terminal type is taken from the client's variables."""
    terminal = given.get("TERM", "")
    return {"PATH": PATH, "LANG": "C.UTF-8", "TERM": terminal if _TERMINAL.fullmatch(terminal) else "dumb"}


def main() -> None:
    """Execute Git or the SSH command handler, or print why the request is refused."""
    user, command = sys.argv[1], os.environ.get("SSH_ORIGINAL_COMMAND", "")
    if is_asked(command):
        os.execve(SUDO, [SUDO, "-n", ACT, user, command], terminal_of(os.environ))
    try:
        service, project = asked(command)
        repository = allowed(read_settings(), user, project).repository
    except InputError as error:
        print(*told(error), sep="\n", file=sys.stderr)
        sys.exit(1)
    os.execve(GIT, ["git", service, str(repository)], environment_of(os.environ, user))


if __name__ == "__main__":
    main()
