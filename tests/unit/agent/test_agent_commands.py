# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands that time out leave no process and no open file behind: systemd limits the healer's tasks."""

from __future__ import annotations

import os
import time
from pathlib import Path

import pytest

from trivet.node.health.external import Deadline, NoAnswer, run


def children():
    """Return the IDs of the child processes, including zombies."""
    return {path.parent.name for path in Path("/proc").glob("[0-9]*/stat") if parent_of(path) == os.getpid()}


def parent_of(stat):
    try:
        return int(stat.read_text().rpartition(")")[2].split()[1])
    except OSError:
        return None


def open_files():
    return len(list(Path("/proc/self/fd").iterdir()))


def test_timeouts_release_their_resources_while_the_errors_are_kept():
    processes, files = children(), open_files()
    # A collector's results keep the errors, whose tracebacks refer to the Popen objects.
    errors = []
    for _ in range(5):
        with pytest.raises(NoAnswer, match="sleep did not end") as error:
            run(["sleep", "30"], Deadline(0.3))
        errors.append(error.value)
    assert open_files() <= files
    deadline = time.monotonic() + 10
    while children() - processes and time.monotonic() < deadline:
        assert run(["true"], Deadline(3)).code == 0
    assert not children() - processes
