# SPDX-License-Identifier: GPL-3.0-or-later
"""Run an action on the grid machine: directly if this is that machine, otherwise as a command over SSH."""

from __future__ import annotations

import json
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import IO, Any, TypeVar, cast

from trivet.machines.app_access.failure import remote_failure
from trivet.operations.integration import Log, grid_command

GRID_MACHINE = "the grid machine"

Result = TypeVar("Result")


def on_grid(
    name: str, project: str, argv: Sequence[str], local: Callable[[], Result], log: Log, *, stdin: str = ""
) -> Result:
    """Return the result of ``local``, or the last JSON document of ``trivet ARGV``, which has the same form.

    Args:
        name: A branch or PROJECT:BRANCH; may be empty.

    Raises:
        RemoteError: The command failed without a result.
    """
    if (command := grid_command(name, project, argv, terminal=False)) is None:
        return local()
    result: Any = None
    with tempfile.TemporaryFile() as errors:
        with command.read.running(stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors) as process:
            assert process.stdin is not None and process.stdout is not None
            # A command that has failed early reads nothing.
            with suppress(BrokenPipeError), process.stdin:
                process.stdin.write(stdin.encode())
            for line in process.stdout:
                document = json.loads(line)
                if isinstance(document, dict) and document.pop("event", "done") != "done":
                    log(document["text"])
                else:
                    result = document
        if process.returncode != 0 and result is None:
            raise remote_failure(GRID_MACHINE, errors, process.returncode)
    return cast(Result, result)


def copy_from_grid(name: str, argv: Sequence[str], target: IO[bytes]) -> bool:
    """Copy the output of ``trivet ARGV`` on the grid machine of ENV. Return False if this is that machine.

    Raises:
        RemoteError: The command failed, so the output is incomplete.
    """
    if (command := grid_command(name, name, argv, terminal=False)) is None:
        return False
    with tempfile.TemporaryFile() as errors:
        with command.read.running(stdout=subprocess.PIPE, stderr=errors) as process:
            assert process.stdout is not None
            shutil.copyfileobj(process.stdout, target)
        if process.returncode != 0:
            raise remote_failure(GRID_MACHINE, errors, process.returncode)
    return True
