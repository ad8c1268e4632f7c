# SPDX-License-Identifier: GPL-3.0-or-later
"""How much a folder's disk takes before it counts as too full."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

from trivet.node.health.desired_state import Thresholds

LIMITS = Thresholds()


def room(folder: Path) -> dict[str, Any]:
    """What may be written below a folder: bytes, and inodes, which are None where the file system has no limit of them.

    Args:
        folder: one that is not there yet has the disk of the one above it.
    """
    there = next(path for path in (folder, *folder.parents) if path.exists())
    status = os.statvfs(there)
    usable = status.f_blocks - status.f_bfree + status.f_bavail
    blocks = status.f_bavail - usable * LIMITS.disk_free_percent / 100
    inodes = status.f_favail - status.f_files * LIMITS.inodes_free_percent / 100
    return {
        "path": str(folder),
        "bytes": max(0, int(blocks * status.f_frsize)),
        "inodes": max(0, int(inodes)) if status.f_files else None,
    }
