# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs programs of the machine that carries the grid."""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import IO

from trivet.errors import GridError


def run(
    command: Sequence[str],
    *,
    stdin: str | IO[bytes] | None = None,
    timeout: float = 120.0,
    environment: dict[str, str] | None = None,
    own_session: bool = False,
) -> str:
    """Standard output of a program that must succeed.

    Args:
        stdin: what it reads: a text, or an open file.
        timeout: seconds.
        own_session: Ctrl-C reaches this program alone, and not the one that is run.

    Raises:
        GridError: with the program's last lines of output when it fails or takes too long.
    """
    completed = attempt(command, stdin=stdin, timeout=timeout, environment=environment, own_session=own_session)
    if completed.returncode != 0:
        output = (completed.stderr or completed.stdout).strip().splitlines()[-6:]
        raise GridError(f"`{shlex.join(command)}` failed with exit code {completed.returncode}: " + " / ".join(output))
    return completed.stdout


def attempt(
    command: Sequence[str],
    *,
    stdin: str | IO[bytes] | None = None,
    timeout: float = 120.0,
    environment: dict[str, str] | None = None,
    own_session: bool = False,
) -> subprocess.CompletedProcess[str]:
    """The result of a program that may fail.

    Raises:
        GridError: when the program is missing or takes longer than ``timeout`` seconds.
    """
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
        raise GridError(f"`{shlex.join(command)}` did not end within {timeout:.0f} s") from error


@contextmanager
def started(
    command: Sequence[str],
    *,
    stdin: int | IO[bytes] = subprocess.DEVNULL,
    stdout: int | IO[bytes] = subprocess.PIPE,
    stderr: int | IO[bytes] = subprocess.DEVNULL,
) -> Iterator[subprocess.Popen[bytes]]:
    """A program whose streams are used while it runs. It is killed when the context ends before it does.

    Ctrl-C reaches this program alone, and not the one that is run.
    """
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
