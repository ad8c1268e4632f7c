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
from trivet.model.roles import USER_VARIABLE, encode_user
from trivet.push.settings import Project, Settings, read_settings
from trivet.push.ssh_commands import SSH_ACTIONS, format_error, is_ssh_command

GIT, SUDO = "/usr/bin/git", "/usr/bin/sudo"
SSH_COMMAND_HANDLER = "/usr/local/lib/trivet/act"
"""The account may run it as root, like the push hook and the update of previews. It takes a user and a command."""
PATH = "/usr/local/bin:/usr/bin:/bin"
_GIT_COMMAND = re.compile(
    r"git[- ](?P<verb>receive-pack|upload-pack) (?P<quote>'?)/?(?P<project>[a-z][a-z0-9-]{0,38})(?:\.git)?/?(?P=quote)"
)
_TERMINAL = re.compile(r"[A-Za-z0-9][A-Za-z0-9._+-]{0,40}")
_PROTOCOL = re.compile(r"version=[0-9](?::version=[0-9])*")


def parse_git_command(command: str) -> tuple[str, str]:
    """Return the Git service and the project in a client's command. Reject anything but a push or a fetch."""
    match = _GIT_COMMAND.fullmatch(command)
    if match is None:
        raise InputError(f"this account accepts only `git push`, `git fetch`, and over SSH: {', '.join(SSH_ACTIONS)}")
    return match["verb"], match["project"]


def accessible_project(settings: Settings, user: str, project: str) -> Project:
    """Return a project that the user may access. Other users' projects are reported as if they did not exist."""
    accessible = [item.name for item in settings.projects.values() if user in item.pushers]
    if project not in accessible:
        raise InputError(f"{user} has no project {project}; available: {', '.join(accessible) or 'none'}")
    return settings.projects[project]


def git_environment(client_variables: Mapping[str, str], user: str) -> dict[str, str]:
    """Return Git's environment. Only the protocol version is taken from the client's variables."""
    variables = {
        "PATH": PATH,
        "HOME": client_variables.get("HOME", "/"),
        "LANG": "C.UTF-8",
        USER_VARIABLE: encode_user(user),
    }
    if _PROTOCOL.fullmatch(client_variables.get("GIT_PROTOCOL", "")):
        variables["GIT_PROTOCOL"] = client_variables["GIT_PROTOCOL"]
    return variables


def ssh_command_environment(client_variables: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for an SSH command. Only the terminal type is taken from the client's variables."""
    terminal = client_variables.get("TERM", "")
    return {"PATH": PATH, "LANG": "C.UTF-8", "TERM": terminal if _TERMINAL.fullmatch(terminal) else "dumb"}


def main() -> None:
    """Execute Git or the SSH command handler, or print why the request is refused."""
    user, command = sys.argv[1], os.environ.get("SSH_ORIGINAL_COMMAND", "")
    if is_ssh_command(command):
        os.execve(SUDO, [SUDO, "-n", SSH_COMMAND_HANDLER, user, command], ssh_command_environment(os.environ))
    try:
        service, project = parse_git_command(command)
        repository = accessible_project(read_settings(), user, project).repository
    except InputError as error:
        print(*format_error(error), sep="\n", file=sys.stderr)
        sys.exit(1)
    os.execve(GIT, ["git", service, str(repository)], git_environment(os.environ, user))


if __name__ == "__main__":
    main()
