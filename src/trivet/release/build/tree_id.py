# SPDX-License-Identifier: GPL-3.0-or-later
"""Compute the Git tree id of a directory that is not in a repository.

``git add`` would first write an object per file, which takes minutes for the 78,000 files of a Magento project.
"""

from __future__ import annotations

import hashlib
import os
import stat
from pathlib import Path

from trivet.errors import InputError

CHUNK_BYTES = 1 << 20
FILE, EXECUTABLE, LINK, DIRECTORY = b"100644", b"100755", b"120000", b"40000"


def tree_id(folder: Path, submodules: list[str]) -> tuple[str | None, dict[str, str]]:
    """Return a directory's tree id (None if it has no files), and the Git mode and blob id of each file by path.

    No ignore rules or line-ending conversions apply. Nested Git repositories are appended to ``submodules``.

    Raises:
        InputError: A file cannot be read.
    """
    blobs: dict[str, str] = {}
    try:
        digest = _hash_directory(folder, "", blobs, submodules)
    except OSError as error:
        raise InputError(f"{error.filename or folder} cannot be read: {error.strerror}") from error
    return (digest.hex() if digest else None), dict(sorted(blobs.items()))


def _hash_directory(path: Path, prefix: str, blobs: dict[str, str], submodules: list[str]) -> bytes | None:
    """Return the tree id, or None for a directory without files, which Git omits."""
    entries: list[tuple[bytes, bytes, bytes]] = []
    with os.scandir(path) as children:
        for entry in children:
            name, child = os.fsencode(entry.name), path / entry.name
            if entry.is_dir(follow_symlinks=False):
                if entry.name == ".git":
                    continue
                if (child / ".git").exists():
                    submodules.append(prefix + entry.name)
                if digest := _hash_directory(child, f"{prefix}{entry.name}/", blobs, submodules):
                    entries.append((name, DIRECTORY, digest))
                continue
            if entry.is_symlink():
                mode, digest = LINK, _hash_object(b"blob", os.fsencode(child.readlink()))
            elif entry.is_file():
                mode, digest = EXECUTABLE if entry.stat().st_mode & stat.S_IXUSR else FILE, _hash_file(child)
            else:
                continue
            entries.append((name, mode, digest))
            blobs[prefix + entry.name] = f"{mode.decode()} {digest.hex()}"
    if not entries:
        return None
    # Git sorts a directory as if its name ended with a slash.
    entries.sort(key=lambda item: item[0] + b"/" if item[1] == DIRECTORY else item[0])
    return _hash_object(b"tree", b"".join(mode + b" " + name + b"\0" + digest for name, mode, digest in entries))


def _hash_file(path: Path) -> bytes:
    with path.open("rb") as stream:
        digest = hashlib.sha1(b"blob %d\0" % os.fstat(stream.fileno()).st_size, usedforsecurity=False)
        while block := stream.read(CHUNK_BYTES):
            digest.update(block)
    return digest.digest()


def blob_id(content: bytes) -> str:
    return _hash_object(b"blob", content).hex()


def _hash_object(kind: bytes, content: bytes) -> bytes:
    return hashlib.sha1(b"%s %d\0%s" % (kind, len(content), content), usedforsecurity=False).digest()
