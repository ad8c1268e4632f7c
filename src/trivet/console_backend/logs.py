# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a log in chunks of complete lines, from a resumable offset."""

from __future__ import annotations

import os
from pathlib import Path

from trivet.console_backend.wire import TAIL, TAIL_LINES
from trivet.text import escape_controls

CHUNK_BYTES = 2**19


def read_chunk(path: Path, offset: int, *, ended: bool) -> tuple[list[str], int, int]:
    """Return lines with control characters escaped, and the offsets before and after them.

    Args:
        ended: The log is finished, so a last line without a newline is complete.
    """
    with path.open("rb") as file:
        size = os.fstat(file.fileno()).st_size
        begin = file.seek(max(0, size - CHUNK_BYTES) if offset == TAIL else min(offset, size))
        data = file.read(CHUNK_BYTES)
    is_overlong_line = len(data) == CHUNK_BYTES and b"\n" not in data
    if not (is_overlong_line or (ended and begin + len(data) >= size)):
        data = data[: data.rfind(b"\n") + 1]
    end = begin + len(data)
    lines = data.removesuffix(b"\n").split(b"\n") if data else []
    if offset == TAIL:
        dropped = max(len(lines) - TAIL_LINES, 1 if begin and len(lines) > 1 else 0)
        begin += sum(len(line) + 1 for line in lines[:dropped])
        lines = lines[dropped:]
    # For a progress bar, keep only the text after the last carriage return.
    return (
        [escape_controls(line.rstrip(b"\r").rpartition(b"\r")[2].decode(errors="replace")) for line in lines],
        begin,
        end,
    )
