# SPDX-License-Identifier: GPL-3.0-or-later
"""Atomic file writes."""

from __future__ import annotations

import os
from pathlib import Path

PRIVATE = 0o600


def replace_file(
    path: Path, text: str | bytes, mode: int | None = None, *, owner: tuple[int, int] | None = None, sync: bool = True
) -> None:
    """Replace a file atomically. On ``OSError`` the file is unchanged.

    Args:
        mode: Permissions. By default the umask decides.
        owner: User id and group id.
        sync: Call fsync, so that the write is also atomic across a power failure.
    """
    # Hidden, so that Ansible ignores a leftover after a kill. Random, because nodes share one volume.
    staged = path.with_name(f".{os.urandom(8).hex()}.new")
    try:
        handle = os.open(staged, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o666 if mode is None else PRIVATE)
    except OSError as error:
        error.filename = str(path)
        raise
    try:
        with os.fdopen(handle, "wb") as stream:
            stream.write(text.encode() if isinstance(text, str) else text)
            stream.flush()
            if owner is not None:
                os.fchown(handle, *owner)
            if mode is not None:
                os.fchmod(handle, mode)
            if sync:
                os.fsync(handle)
        staged.replace(path)
    except BaseException:
        staged.unlink(missing_ok=True)
        raise


def sync_tree(directory: Path) -> None:
    """Call fsync on a small tree. Do this before renaming it, or a power failure may leave its files empty."""
    for path in (*directory.rglob("*"), directory):
        if not path.is_symlink():
            handle = os.open(path, os.O_RDONLY)
            try:
                os.fsync(handle)
            finally:
                os.close(handle)
