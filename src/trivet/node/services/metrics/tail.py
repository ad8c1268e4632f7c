# SPDX-License-Identifier: GPL-3.0-or-later
"""What was added to a log since the last look."""

from __future__ import annotations

import os
import stat
from pathlib import Path

LARGEST_PIECE = 1024 * 1024


class Tail:
    """Begins at the end of the file as it is at the first look. Of a flood it reads the beginning, and skips the rest.

    Args:
        emptied_at: bytes from which on the file is emptied after a look. Its writer has to append.
    """

    def __init__(self, emptied_at: int | None = None) -> None:
        self._emptied_at = emptied_at
        self._file: tuple[Path, int] | None = None
        self._offset = 0

    def read(self, path: Path) -> str:
        """The new text; nothing of what is no regular file, since the application may have put it there.

        Raises:
            OSError: it cannot be read.
        """
        access = os.O_RDONLY if self._emptied_at is None else os.O_RDWR
        try:
            handle = os.open(path, access | os.O_NOFOLLOW | os.O_NONBLOCK)
        except FileNotFoundError:
            self._file, self._offset = (path, 0), 0
            return ""
        try:
            found = os.fstat(handle)
            return self._piece(handle, path, found) if stat.S_ISREG(found.st_mode) else ""
        finally:
            os.close(handle)

    def _piece(self, handle: int, path: Path, found: os.stat_result) -> str:
        if self._file is None or self._file[0] != path:
            self._offset = found.st_size
        elif self._file[1] != found.st_ino or found.st_size < self._offset:
            self._offset = 0
        self._file = (path, found.st_ino)
        data = os.pread(handle, min(LARGEST_PIECE, found.st_size - self._offset), self._offset)
        self._offset = found.st_size
        if self._emptied_at is not None and found.st_size >= self._emptied_at:
            os.ftruncate(handle, 0)
            self._offset = 0
        return data.decode(errors="replace")
