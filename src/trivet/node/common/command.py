# SPDX-License-Identifier: GPL-3.0-or-later
"""Programs run on this node."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence

from trivet.node.common.errors import AgentError
from trivet.node.health.external import silent_end
from trivet.node.specs.host import AGENT_PROGRAM

PROGRAM = str(AGENT_PROGRAM.default)
LONGEST_ARGUMENT = 128 * 1024 - 1
"""Bytes that the kernel takes of one argument, without the zero at its end (``MAX_ARG_STRLEN``)."""

LAST_WORDS = ("[ERROR] Aborting", "due to previous errors", "is not recoverable: exiting now")
"""What MariaDB and tar say after the line that has the reason."""


class ProgramFailed(AgentError):
    """It ran to its own end, and that was a failure: neither missing, nor ended by somebody else."""


def run_command(words: list[str], seconds: float) -> subprocess.CompletedProcess[str]:
    """Run a command to its end.

    Raises:
        ProgramFailed: it failed.
        AgentError: it could not be started, did not end in time, or was killed.
    """
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C"}
    try:
        done = subprocess.run(
            words, capture_output=True, text=True, errors="replace", env=environment, timeout=seconds, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as problem:
        raise AgentError(f"{' '.join(words)}: {problem}") from problem
    if done.returncode != 0:
        said = (done.stderr.strip() or done.stdout.strip()).splitlines()
        last = [line for line in said if not line.endswith(LAST_WORDS)] or said
        kind = ProgramFailed if done.returncode > 0 else AgentError
        raise kind(f"{' '.join(words)}: {last[-1] if last else silent_end(done.returncode)}")
    return done


def transient(options: Sequence[str], program: str, *arguments: str) -> list[str]:
    """The command that runs a program in a transient unit. It gets its arguments exactly as they are written here.

    Args:
        options: of systemd-run.

    Raises:
        AgentError: an argument is longer than the kernel takes.
    """
    literal = [unexpanded(argument) for argument in arguments]
    for argument in literal:
        if (size := len(argument.encode(errors="surrogateescape"))) > LONGEST_ARGUMENT:
            raise AgentError(
                f"the command `{argument[:40]}…` has {size} bytes, each $ counted twice;"
                f" the kernel takes {LONGEST_ARGUMENT}: put it into a file of the application"
            )
    return ["systemd-run", "--quiet", *options, "--", program, *literal]


def unexpanded(argument: str) -> str:
    """An argument in which the service manager finds no variable (systemd.service, *Command lines*).

    ``--expand-environment=no`` of systemd-run came after Debian 12.
    """
    return argument.replace("$", "$$")


def run_transient(*words: str, seconds: float) -> str:
    """Run a command of the agent in a transient unit: outside of this service's limits, and not ended with it.

    Raises:
        AgentError: it failed.
    """
    return run_command(transient(["--collect", "--wait", "--pipe"], PROGRAM, *words), seconds).stdout
