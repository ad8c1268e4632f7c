# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the text appended to a log since the last read."""

from __future__ import annotations

import os
import stat
from pathlib import Path

MAX_CHUNK_BYTES = 1024 * 1024


class Tail:
    """Follows a file from its end at the first read. If too much was appended, only the first part is returned.

    Args:
        truncate_at: Truncate the file after a read once it has this many bytes. The writer must use append mode.
    """

    def __init__(self, truncate_at: int | None = None) -> None:
        self._truncate_at = truncate_at
        self._file: tuple[Path, int] | None = None
        self._offset = 0

    def read(self, path: Path) -> str:
        """Return the new text. Anything but a regular file is ignored, because the application controls the path."""
        access = os.O_RDONLY if self._truncate_at is None else os.O_RDWR
        try:
            handle = os.open(path, access | os.O_NOFOLLOW | os.O_NONBLOCK)
        except FileNotFoundError:
            self._file, self._offset = (path, 0), 0
            return ""
        try:
            status = os.fstat(handle)
            return self._read_chunk(handle, path, status) if stat.S_ISREG(status.st_mode) else ""
        finally:
            os.close(handle)

    def _read_chunk(self, handle: int, path: Path, status: os.stat_result) -> str:
        if self._file is None or self._file[0] != path:
            self._offset = status.st_size
        elif self._file[1] != status.st_ino or status.st_size < self._offset:
            self._offset = 0
        self._file = (path, status.st_ino)
        data = os.pread(handle, min(MAX_CHUNK_BYTES, status.st_size - self._offset), self._offset)
        self._offset = status.st_size
        if self._truncate_at is not None and status.st_size >= self._truncate_at:
            os.ftruncate(handle, 0)
            self._offset = 0
        return data.decode(errors="replace")
