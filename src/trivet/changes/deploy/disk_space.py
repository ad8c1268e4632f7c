# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the releases of a deploy fit on every node and on the shared volume. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from trivet.changes.rollout.plan import Refusal
from trivet.release.build import Release

BLOCK_BYTES = 4096
"""What a file takes at least, and what the last part of a larger one does."""
MIB = 2**20


def no_room(
    coming: Sequence[Release], listed: Mapping[str, Mapping[str, Any]], nodes: Collection[str]
) -> tuple[Refusal, ...]:
    """What refuses releases that do not fit.

    Args:
        coming: all that are sent.
        listed: what each node has, as ``trivet-agent release list`` says it; one of an earlier agent has no ``room``.
        nodes: those that get it.
    """
    return tuple(
        refusal for name in nodes if "room" in listed.get(name, {}) for refusal in _of_node(name, coming, listed[name])
    )


def _of_node(name: str, coming: Sequence[Release], has: Mapping[str, Any]) -> Iterator[Refusal]:
    sent = sum(release.size_bytes for release in coming if release.name not in has["archives"])
    unpacked = [release.manifest for release in coming if release.name not in has["releases"]]
    files = sum(int(one.get("files", 0)) for one in unpacked)
    # The volume may keep its copy of the archive on the same disk.
    code = sum(int(one.get("bytes", 0)) for one in unpacked) + files * BLOCK_BYTES + sent
    for room, needed, inodes in ((has["room"]["code"], code, files), (has["room"]["volume"], sent, 0)):
        path = room["path"]
        if needed > room["bytes"]:
            yield Refusal(
                f"{name}: {path} takes {room['bytes'] // MIB} MiB before its disk is too full, and "
                f"{_names(coming)} needs {-(-needed // MIB)} MiB",
                f"du -xh -d2 {path}, on {name}; then remove what is not needed",
            )
        elif room["inodes"] is not None and inodes > room["inodes"]:
            yield Refusal(
                f"{name}: {path} takes {room['inodes']} files before its disk is too full, and "
                f"{_names(coming)} has {inodes}",
                f"du -x --inodes -d2 {path}, on {name}; then remove what is not needed",
            )


def _names(coming: Sequence[Release]) -> str:
    return " with ".join(release.name for release in coming)
