# SPDX-License-Identifier: GPL-3.0-or-later
"""Git's id of a folder that Git does not know, computed from its files.

``git add`` would write an object for each of them first: minutes for the 78,000 files of a shop.
"""

from __future__ import annotations

import hashlib
import os
import stat
from pathlib import Path

from trivet.errors import InputError

BLOCK = 1 << 20
FILE, EXECUTABLE, LINK, FOLDER = b"100644", b"100755", b"120000", b"40000"


def tree_id(folder: Path, submodules: list[str]) -> tuple[str | None, dict[str, str]]:
    """Git's id of the files of a folder, and mode and id of each by its name within it; no id when it has none.

    Args:
        folder: Read as it is: no file is ignored, no line end changed.
        submodules: Takes the names of folders that are Git repositories of their own.

    Raises:
        InputError: A file cannot be read.
    """
    names: dict[str, str] = {}
    try:
        made = _folder(folder, "", names, submodules)
    except OSError as problem:
        raise InputError(f"{problem.filename or folder} cannot be read: {problem.strerror}") from problem
    return (made.hex() if made is not None else None), dict(sorted(names.items()))


def _folder(path: Path, inner: str, names: dict[str, str], submodules: list[str]) -> bytes | None:
    """Git has no folder without files."""
    entries: list[tuple[bytes, bytes, bytes]] = []
    with os.scandir(path) as found:
        for entry in found:
            name = os.fsencode(entry.name)
            if entry.is_dir(follow_symlinks=False):
                if entry.name == ".git":
                    continue
                below = path / entry.name
                if (below / ".git").exists():
                    submodules.append(inner + entry.name)
                if (made := _folder(below, f"{inner}{entry.name}/", names, submodules)) is not None:
                    entries.append((name, FOLDER, made))
                continue
            if entry.is_symlink():
                entries.append((name, LINK, _object(b"blob", os.fsencode((path / entry.name).readlink()))))
            elif entry.is_file():
                executable = entry.stat().st_mode & stat.S_IXUSR
                entries.append((name, EXECUTABLE if executable else FILE, _file(path / entry.name)))
            else:
                continue
            names[inner + entry.name] = f"{entries[-1][1].decode()} {entries[-1][2].hex()}"
    if not entries:
        return None
    # Git sorts a folder as if its name ended with a slash.
    entries.sort(key=lambda item: item[0] + b"/" if item[1] == FOLDER else item[0])
    return _object(b"tree", b"".join(mode + b" " + name + b"\0" + made for name, mode, made in entries))


def _file(path: Path) -> bytes:
    with path.open("rb") as stream:
        digest = hashlib.sha1(b"blob %d\0" % os.fstat(stream.fileno()).st_size, usedforsecurity=False)
        while block := stream.read(BLOCK):
            digest.update(block)
    return digest.digest()


def blob_id(content: bytes) -> str:
    """Git's id of a file."""
    return _object(b"blob", content).hex()


def _object(kind: bytes, content: bytes) -> bytes:
    return hashlib.sha1(b"%s %d\0%s" % (kind, len(content), content), usedforsecurity=False).digest()
