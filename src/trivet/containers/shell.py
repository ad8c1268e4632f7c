# SPDX-License-Identifier: GPL-3.0-or-later
"""Run commands on the machine that hosts the grid."""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

from trivet.errors import GridError

EXIT_WITH_PARENT = ("setpriv", "--pdeathsig", "TERM", "--")
"""A prefix for a program that must not outlive this process, whose lease expires if it gets SIGKILL."""


def run(
    command: Sequence[str],
    *,
    stdin: str | IO[bytes] | None = None,
    timeout: float = 120.0,
    environment: dict[str, str] | None = None,
    own_session: bool = False,
) -> str:
    """Run a command and return its stdout.

    Args:
        timeout: In seconds.
        own_session: Start the command in a new session, so that Ctrl-C does not reach it.

    Raises:
        GridError: The command failed or timed out; a failure includes its last lines of output.
    """
    completed = run_unchecked(command, stdin=stdin, timeout=timeout, environment=environment, own_session=own_session)
    if completed.returncode != 0:
        output = (completed.stderr or completed.stdout).strip().splitlines()[-6:]
        raise GridError(f"`{shlex.join(command)}` failed with exit code {completed.returncode}: " + " / ".join(output))
    return completed.stdout


def run_unchecked(
    command: Sequence[str],
    *,
    stdin: str | IO[bytes] | None = None,
    timeout: float = 120.0,
    environment: dict[str, str] | None = None,
    own_session: bool = False,
) -> subprocess.CompletedProcess[str]:
    """Run a command without checking its exit code; raise GridError if it is not installed or times out."""
    text = stdin if isinstance(stdin, str) else None
    source = subprocess.DEVNULL if stdin is None else None if isinstance(stdin, str) else stdin
    try:
        return subprocess.run(
            list(command),
            input=text,
            stdin=source,
            capture_output=True,
            text=True,
            timeout=timeout,
            env=environment,
            check=False,
            start_new_session=own_session,
        )
    except FileNotFoundError as error:
        raise GridError(f"{command[0]} is not installed on this machine") from error
    except subprocess.TimeoutExpired as error:
        raise GridError(f"`{shlex.join(command)}` timed out after {timeout:.0f} s") from error


def succeeds(command: Sequence[str], *, timeout: float = 120.0, own_session: bool = False) -> bool:
    return run_unchecked(command, timeout=timeout, own_session=own_session).returncode == 0


def remove_directory(path: Path) -> None:
    """Remove a directory of any depth, if it exists."""
    try:
        shutil.rmtree(path)
    except (RecursionError, OSError):
        if os.path.lexists(path):
            run(["rm", "--recursive", "--force", "--", str(path)], timeout=900.0)


@contextmanager
def spawn(
    command: Sequence[str],
    *,
    stdin: int | IO[bytes] = subprocess.DEVNULL,
    stdout: int | IO[bytes] = subprocess.PIPE,
    stderr: int | IO[bytes] = subprocess.DEVNULL,
) -> Iterator[subprocess.Popen[bytes]]:
    """Start a command and yield the process; kill it on exit if it is still running. Ctrl-C does not reach it."""
    process = subprocess.Popen(command, stdin=stdin, stdout=stdout, stderr=stderr, start_new_session=True)
    try:
        yield process
    finally:
        if process.poll() is None:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        for stream in (process.stdin, process.stdout, process.stderr):
            if stream is not None:
                with suppress(BrokenPipeError):
                    stream.close()
