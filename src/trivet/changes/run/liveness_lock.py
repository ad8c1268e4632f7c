# SPDX-License-Identifier: GPL-3.0-or-later
"""A lock file held for the lifetime of a run, so that a dead local run is detected immediately."""

from __future__ import annotations

import calendar
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from trivet.containers.locks import try_lock
from trivet.paths import state_directory

TIME_FORMAT = "%Y-%m-%d %H:%M:%S UTC"
MAX_CLOCK_SKEW_SECONDS = 600.0
"""Maximum gap between the lock file's mtime and the lease's start. Another host may have had the same name and pid."""


@contextmanager
def hold_liveness_lock(owner: str) -> Iterator[None]:
    """Hold the run's lock file. The kernel releases the lock however the process exits."""
    path = _lock_path(owner)
    handle = try_lock(path)
    os.utime(path)
    try:
        yield
    finally:
        path.unlink(missing_ok=True)
        if handle is not None:
            os.close(handle)


def is_dead_local_run(owner: str, since: str) -> bool:
    """Return whether the run that acquired the lease at ``since`` was a local process that has died."""
    path = _lock_path(owner)
    if not path.exists() or abs(path.stat().st_mtime - calendar.timegm(time.strptime(since, TIME_FORMAT))) > (
        MAX_CLOCK_SKEW_SECONDS
    ):
        return False
    handle = try_lock(path)
    if handle is None:
        return False
    path.unlink()
    os.close(handle)
    return True


def _lock_path(owner: str) -> Path:
    return state_directory() / "alive" / owner.replace("/", "-")
