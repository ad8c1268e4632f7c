# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether something is mounted at a path."""

from __future__ import annotations

import os
from pathlib import Path

MOUNTS = Path("/proc/self/mountinfo")
PLACE = 4
"""Field of a line with the path (proc_pid_mountinfo(5))."""


def is_mounted(path: Path, mounts: Path = MOUNTS) -> bool:
    """Whether something is mounted at a path, and answers.

    A folder that is mounted over itself has the device of the folder around it, by which Python tells mounts: only the
    kernel's list knows it.
    """
    if os.path.ismount(path):
        return True
    try:
        path.stat()
        lines = mounts.read_text(encoding="utf-8").splitlines()
    except OSError:
        return False
    return any(line.split()[PLACE] == str(path) for line in lines)
