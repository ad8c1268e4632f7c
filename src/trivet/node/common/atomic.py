# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes a file whole or not at all."""

from __future__ import annotations

import os
from pathlib import Path

PRIVATE = 0o600


def replace_file(
    path: Path, text: str | bytes, mode: int | None = None, *, owner: tuple[int, int] | None = None, sync: bool = True
) -> None:
    """Write a file so that readers find its old content or its new one.

    Args:
        mode: its permissions; by default those that the umask gives.
        owner: ids of its user and group.
        sync: wait for the disk, so that this also holds after a power cut.

    Raises:
        OSError: it cannot be written, and is as it was.
    """
    # Hidden, so that Ansible does not read what a kill leaves. Random, since nodes write to one shared volume.
    staged = path.with_name(f".{os.urandom(8).hex()}.new")
    try:
        handle = os.open(staged, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o666 if mode is None else PRIVATE)
    except OSError as problem:
        problem.filename = str(path)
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
