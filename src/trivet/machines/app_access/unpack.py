# SPDX-License-Identifier: GPL-3.0-or-later
"""Extract a tar stream into a directory. Unlike tar, replace a file only when the new one is complete.

This module is sent to the node as source code, so it must not import Trivet.
"""

from __future__ import annotations

import os
import shutil
import sys
import tarfile
from pathlib import Path
from typing import IO


def unpack(stream: IO[bytes], directory: Path) -> None:
    """Extract directories, files and links.

    Raises:
        OSError: The directory does not exist, or a file cannot be written.
        tarfile.TarError: The stream is truncated, or a path points outside the directory.
    """
    # Never create a missing mount: its files would exist on this node only.
    directory.stat()
    with tarfile.open(fileobj=stream, mode="r|") as archive:
        for member in archive:
            path = _safe_path(directory, member.name)
            if member.isdir():
                path.mkdir(mode=member.mode & 0o777 | 0o700, parents=True, exist_ok=True)
            elif member.isfile() or member.issym() or member.islnk():
                path.parent.mkdir(parents=True, exist_ok=True)
                staged = path.with_name(f".trivet-upload-{os.getpid()}")
                try:
                    _write(archive, member, staged, directory)
                    staged.replace(path)
                finally:
                    staged.unlink(missing_ok=True)


def _write(archive: tarfile.TarFile, member: tarfile.TarInfo, path: Path, directory: Path) -> None:
    if member.issym():
        path.symlink_to(member.linkname)
    elif member.islnk():
        path.hardlink_to(_safe_path(directory, member.linkname))
    else:
        source = archive.extractfile(member)
        assert source is not None
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, member.mode & 0o777), "wb") as file:
            shutil.copyfileobj(source, file)
        os.utime(path, (member.mtime, member.mtime))


def _safe_path(directory: Path, name: str) -> Path:
    if name.startswith("/") or ".." in name.split("/"):
        raise tarfile.TarError(f"{name} is outside {directory}")
    return directory / name


if __name__ == "__main__":
    try:
        unpack(sys.stdin.buffer, Path(sys.argv[1]))
        # The sender still writes the archive's padding.
        sys.stdin.buffer.read()
    except (OSError, tarfile.TarError) as problem:
        sys.exit(str(problem))
