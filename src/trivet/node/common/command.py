# SPDX-License-Identifier: GPL-3.0-or-later
"""Run programs on this node."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence

from trivet.node.common.errors import AgentError
from trivet.node.health.external import describe_exit
from trivet.node.specs.host import AGENT_PROGRAM

PROGRAM = str(AGENT_PROGRAM.default)
MAX_ARGUMENT_BYTES = 128 * 1024 - 1
"""The kernel's limit for one argument in bytes, without the terminating zero (``MAX_ARG_STRLEN``)."""

GENERIC_ERROR_SUFFIXES = ("[ERROR] Aborting", "due to previous errors", "is not recoverable: exiting now")
"""Generic lines that MariaDB and tar print after the actual error."""


class ProgramFailed(AgentError):
    """A program exited with a non-zero code, as opposed to being missing or killed."""


def run_command(argv: list[str], seconds: float) -> subprocess.CompletedProcess[str]:
    """Run a command, and capture its output.

    Raises:
        ProgramFailed: It exited with a non-zero code.
        AgentError: It could not be started, timed out, or was killed.
    """
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C"}
    try:
        result = subprocess.run(
            argv, capture_output=True, text=True, errors="replace", env=environment, timeout=seconds, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise AgentError(f"{' '.join(argv)}: {error}") from error
    if result.returncode != 0:
        lines = (result.stderr.strip() or result.stdout.strip()).splitlines()
        relevant = [line for line in lines if not line.endswith(GENERIC_ERROR_SUFFIXES)] or lines
        error_class = ProgramFailed if result.returncode > 0 else AgentError
        raise error_class(f"{' '.join(argv)}: {relevant[-1] if relevant else describe_exit(result.returncode)}")
    return result


def transient(options: Sequence[str], program: str, *arguments: str) -> list[str]:
    """Build a ``systemd-run`` command that passes ``arguments`` to ``program`` unchanged.

    Raises:
        AgentError: An argument exceeds the kernel's size limit.
    """
    literal = [escape_for_systemd(argument) for argument in arguments]
    for argument in literal:
        if (size := len(argument.encode(errors="surrogateescape"))) > MAX_ARGUMENT_BYTES:
            raise AgentError(
                f"the command `{argument[:40]}…` is too long ({size} bytes, counting each $ twice);"
                f" the kernel's limit is {MAX_ARGUMENT_BYTES}: move it into a script in the application"
            )
    return ["systemd-run", "--quiet", *options, "--", program, *literal]


def escape_for_systemd(argument: str) -> str:
    """Escape ``$`` so that systemd expands no variables (systemd.service, *Command lines*).

    Debian 12's ``systemd-run`` lacks ``--expand-environment=no``.
    """
    return argument.replace("$", "$$")


def run_transient(*words: str, seconds: float) -> str:
    """Run an agent command in a transient unit, which has its own resource limits and outlives this service."""
    return run_command(transient(["--collect", "--wait", "--pipe"], PROGRAM, *words), seconds).stdout
