# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep Btrfs quota accounting consistent, because the containers' disk limits depend on it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from trivet.containers.machine import POOL
from trivet.containers.shell import attempt, run

PLACE = f"/var/lib/incus/storage-pools/{POOL}"
FILE_SYSTEMS = Path("/sys/fs/btrfs")
WHOLE = "8"
"""Subtrees of this depth or more are dropped without accounting. No Btrfs tree is deeper than 7."""


def ensure_counted(say: Callable[[str], None], folder: Path = FILE_SYSTEMS) -> None:
    """Prevent Linux from suspending quota accounting when a large container is deleted, and rescan if it has.

    Incus enables quotas when the first disk limit is set. A warning is logged if the kernel setting cannot be changed,
    as in a container that shares its host's file system.
    """
    uuid = attempt(["findmnt", "--noheadings", "--output", "UUID", "--target", PLACE]).stdout.strip()
    groups = folder / uuid / "qgroups"
    threshold = groups / "drop_subtree_threshold"
    if not uuid or not threshold.is_file():
        return
    try:
        if threshold.read_text().strip() != WHOLE:
            threshold.write_text(WHOLE)
    except OSError as error:
        say(f"W: container disk limits may not be enforced: {error}")
        return
    if (groups / "inconsistent").read_text().strip() != "0":
        run(["btrfs", "quota", "rescan", "-w", PLACE], timeout=600)
