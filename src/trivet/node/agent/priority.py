# SPDX-License-Identifier: GPL-3.0-or-later
"""Lower the CPU priority of agent work, so that it does not slow down the shop."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator

NICENESS = 15


@contextlib.contextmanager
def low_priority() -> Iterator[None]:
    """Run this thread, and the processes that it starts, at a lower CPU priority."""
    original = os.getpriority(os.PRIO_PROCESS, 0)
    os.nice(NICENESS)
    try:
        yield
    finally:
        # A session's next command may release held clients. Only root can raise the priority; sessions run as root.
        with contextlib.suppress(PermissionError):
            os.setpriority(os.PRIO_PROCESS, 0, original)
