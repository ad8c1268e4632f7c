# SPDX-License-Identifier: GPL-3.0-or-later
"""Lower the CPU priority of agent work, so that it does not slow down the shop."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

NICENESS = 15
LOW_PRIORITY_SECONDS = 2.0
"""Without cgroup CPU shares, an overloaded machine hardly runs low-priority work, and health checks would time out."""


@contextmanager
def low_priority() -> Iterator[None]:
    """Run this thread, and the threads and programs that it starts, at a lower CPU priority for a limited time."""
    original = os.getpriority(os.PRIO_PROCESS, 0)
    # Start the timer first, so that it keeps the original priority.
    timer = threading.Timer(LOW_PRIORITY_SECONDS, _restore, (original,))
    timer.start()
    os.nice(NICENESS)
    try:
        yield
    finally:
        timer.cancel()
        # A session's next command may release held clients. Only root can raise the priority; sessions run as root.
        with suppress(PermissionError):
            os.setpriority(os.PRIO_PROCESS, 0, original)


def set_niceness(pid: int, niceness: int) -> None:
    """Set the niceness of every thread of a process."""
    for thread in Path(f"/proc/{pid}/task").glob("*"):
        with suppress(OSError):
            os.setpriority(os.PRIO_PROCESS, int(thread.name), niceness)


def _restore(niceness: int) -> None:
    """Set the niceness of this process, and of the process groups that its children lead."""
    set_niceness(os.getpid(), niceness)
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            # The name in parentheses can contain any byte. The state and the parent follow it.
            parent = (process / "stat").read_bytes().rpartition(b")")[2].split()[1]
            if int(parent) == os.getpid():
                os.setpriority(os.PRIO_PGRP, int(process.name), niceness)
