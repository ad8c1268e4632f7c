# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep Btrfs quota accounting consistent, because the containers' disk limits depend on it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from trivet.containers.machine import POOL
from trivet.containers.shell import run, run_unchecked

POOL_PATH = f"/var/lib/incus/storage-pools/{POOL}"
FILE_SYSTEMS = Path("/sys/fs/btrfs")
DROP_SUBTREE_THRESHOLD = "8"
"""Subtrees of this depth or more are dropped without accounting. No Btrfs tree is deeper than 7."""


def ensure_quota_accounting(log: Callable[[str], None], sysfs: Path = FILE_SYSTEMS) -> None:
    """Prevent Linux from suspending quota accounting when a large container is deleted, and rescan if it has.

    Incus enables quotas when the first disk limit is set. A warning is logged if the kernel setting cannot be changed,
    as in a container that shares its host's file system.
    """
    uuid = run_unchecked(["findmnt", "--noheadings", "--output", "UUID", "--target", POOL_PATH]).stdout.strip()
    groups = sysfs / uuid / "qgroups"
    threshold = groups / "drop_subtree_threshold"
    if not uuid or not threshold.is_file():
        return
    try:
        if threshold.read_text().strip() != DROP_SUBTREE_THRESHOLD:
            threshold.write_text(DROP_SUBTREE_THRESHOLD)
    except OSError as error:
        log(f"W: container disk limits may not be enforced: {error}")
        return
    if (groups / "inconsistent").read_text().strip() != "0":
        run(["btrfs", "quota", "rescan", "-w", POOL_PATH], timeout=600)
