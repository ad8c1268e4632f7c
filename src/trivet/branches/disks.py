# SPDX-License-Identifier: GPL-3.0-or-later
"""Has the file system of the containers count what each one writes: without that no limit of a disk holds."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from trivet.containers.machine import POOL
from trivet.containers.shell import attempt, run

PLACE = f"/var/lib/incus/storage-pools/{POOL}"
FILE_SYSTEMS = Path("/sys/fs/btrfs")
WHOLE = "8"
"""Depth of a tree from which on Linux drops it uncounted. No tree is deeper than 7."""


def ensure_counted(say: Callable[[str], None], folder: Path = FILE_SYSTEMS) -> None:
    """Have every container counted, also when a large one is removed: Linux gives up counting then unless told not to.

    Incus turns counting on when the first disk gets a limit.

    Args:
        say: is told when this machine cannot be told so, such as a container that shares the file system of its host.
    """
    found = attempt(["findmnt", "--noheadings", "--output", "UUID", "--target", PLACE]).stdout.strip()
    groups = folder / found / "qgroups"
    threshold = groups / "drop_subtree_threshold"
    if not found or not threshold.is_file():
        return
    try:
        if threshold.read_text().strip() != WHOLE:
            threshold.write_text(WHOLE)
    except OSError as error:
        say(f"W: the disks of containers may not be limited: {error}")
        return
    if (groups / "inconsistent").read_text().strip() != "0":
        run(["btrfs", "quota", "rescan", "-w", PLACE], timeout=600)
