# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that the releases of a deploy fit on every node and on the shared volume."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from trivet.changes.rollout.plan import Refusal
from trivet.release.build import Release

BLOCK_BYTES = 4096
"""Allowance per file for its partly filled last block."""
MIB = 2**20


def disk_space_refusals(
    releases: Sequence[Release], node_releases: Mapping[str, Mapping[str, Any]], nodes: Collection[str]
) -> tuple[Refusal, ...]:
    """Return a refusal for each disk that lacks the space or inodes for the releases.

    Args:
        node_releases: output of ``trivet-agent release list`` by node. Older agents omit ``room``.
    """
    return tuple(
        refusal
        for name in nodes
        if "room" in node_releases.get(name, {})
        for refusal in _node_refusals(name, releases, node_releases[name])
    )


def _node_refusals(name: str, releases: Sequence[Release], listing: Mapping[str, Any]) -> Iterator[Refusal]:
    names = " with ".join(release.name for release in releases)
    archive_bytes = sum(release.size_bytes for release in releases if release.name not in listing["archives"])
    unpacked = [release.manifest for release in releases if release.name not in listing["releases"]]
    files = sum(int(manifest.get("files", 0)) for manifest in unpacked)
    # The shared volume may store its copy of the archive on the same disk.
    code_bytes = sum(int(manifest.get("bytes", 0)) for manifest in unpacked) + files * BLOCK_BYTES + archive_bytes
    for available, needed, inodes in (
        (listing["room"]["code"], code_bytes, files),
        (listing["room"]["volume"], archive_bytes, 0),
    ):
        path = available["path"]
        if needed > available["bytes"]:
            yield Refusal(
                f"{name}: not enough disk space: {path} has {available['bytes'] // MIB} MiB available, but "
                f"{names} needs {-(-needed // MIB)} MiB",
                f"du -xh -d2 {path}, on {name}; then remove what is not needed",
            )
        elif available["inodes"] is not None and inodes > available["inodes"]:
            yield Refusal(
                f"{name}: not enough inodes: {path} has {available['inodes']} available, but {names} needs {inodes}",
                f"du -x --inodes -d2 {path}, on {name}; then remove what is not needed",
            )
