# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that files would survive a power failure."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch


@contextmanager
def assert_synced(directory: Path) -> Iterator[None]:
    """Assert that the block creates files in a directory, and has synced the whole content of each."""
    before, synced = set(directory.rglob("*")), set()
    with patch("os.fsync", lambda handle: synced.add((os.fstat(handle).st_ino, os.fstat(handle).st_size))):
        yield
    files = [path for path in set(directory.rglob("*")) - before if not path.is_symlink() and path.is_file()]
    assert files
    assert [path for path in files if (path.stat().st_ino, path.stat().st_size) not in synced] == []
