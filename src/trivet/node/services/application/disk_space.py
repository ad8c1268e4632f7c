# SPDX-License-Identifier: GPL-3.0-or-later
"""Free disk space above the health check's thresholds."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

from trivet.node.health.desired_state import Thresholds

LIMITS = Thresholds()


def available_space(directory: Path) -> dict[str, Any]:
    """Return the bytes and inodes that can be written under a directory before its disk counts as too full.

    ``inodes`` is None if the file system has no inode limit. The directory does not need to exist yet.
    """
    existing = next(path for path in (directory, *directory.parents) if path.exists())
    status = os.statvfs(existing)
    usable = status.f_blocks - status.f_bfree + status.f_bavail
    blocks = status.f_bavail - usable * LIMITS.disk_free_percent / 100
    inodes = status.f_favail - status.f_files * LIMITS.inodes_free_percent / 100
    return {
        "path": str(directory),
        "bytes": max(0, int(blocks * status.f_frsize)),
        "inodes": max(0, int(inodes)) if status.f_files else None,
    }
