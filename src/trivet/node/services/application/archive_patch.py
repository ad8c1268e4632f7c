# SPDX-License-Identifier: GPL-3.0-or-later
"""Transfer an archive as a patch: its table on one line, followed by the segments that the receiver lacks."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import IO

from trivet.node.services.application import segments
from trivet.node.services.application.segments import BLOCK_BYTES, DamagedSegment, Segment


def index_segments(archives: Sequence[Path]) -> dict[str, tuple[Path, Segment]]:
    """Return the archive and position of each segment, by checksum."""
    return {segment.sha256: (path, segment) for path in archives for segment in segments.read_table(path)}


def write_patch(archive: Path, known: Collection[str], target: IO[bytes]) -> bool:
    """Write the patch for a receiver that has the ``known`` checksums. Return False if it would save nothing."""
    table = segments.read_table(archive)
    missing = [segment for segment in table if segment.sha256 not in known]
    # The last segment only ends the tar stream, so all archives share it.
    if len(missing) >= len(table) - 1:
        return False
    target.write(json.dumps({"table": table, "included": [segment.offset for segment in missing]}).encode() + b"\n")
    with archive.open("rb") as source:
        segments.copy_segments(source, missing, target)
    return True


def apply_patch(patch: IO[bytes], archives: Sequence[Path]) -> Iterator[bytes]:
    """Yield the patched archive. The caller must verify its checksum.

    Raises:
        ValueError: The patch is invalid, or a segment of ``archives`` is missing or damaged.
    """
    header, known = json.loads(patch.readline()), index_segments(archives)
    table, included = [Segment(*row) for row in header["table"]], set(header["included"])
    for segment in table:
        if segment.offset in included:
            for remaining in range(segment.size_bytes, 0, -BLOCK_BYTES):
                yield patch.read(min(remaining, BLOCK_BYTES))
        elif segment.sha256 in known:
            path, stored = known[segment.sha256]
            with path.open("rb") as source:
                yield from segments.read_blocks(source, stored)
        else:
            raise DamagedSegment(f"no stored archive has the segment at byte {segment.offset}")
    yield segments.encode_table(table)
