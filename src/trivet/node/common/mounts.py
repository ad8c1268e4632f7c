# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect mount points."""

from __future__ import annotations

import os
from pathlib import Path

MOUNTS = Path("/proc/self/mountinfo")
MOUNT_POINT_FIELD = 4
"""The index of the mount point in a line of mountinfo (proc_pid_mountinfo(5))."""


def is_mounted(path: Path, mounts: Path = MOUNTS) -> bool:
    """Return whether a path is an accessible mount point.

    ``os.path.ismount`` compares devices, so it misses a directory that is bind-mounted over itself. mountinfo lists it.
    """
    if os.path.ismount(path):
        return True
    try:
        path.stat()
        lines = mounts.read_text(encoding="utf-8").splitlines()
    except OSError:
        return False
    return any(line.split()[MOUNT_POINT_FIELD] == str(path) for line in lines)
