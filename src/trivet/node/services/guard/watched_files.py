# SPDX-License-Identifier: GPL-3.0-or-later
"""Find script files in the shared mounts. A scan has a time limit, and the next one continues it."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from itertools import islice
from pathlib import Path

from trivet.node.services.application.instance import Instance
from trivet.node.services.guard.baseline import Item, digest, printable
from trivet.node.specs.application import HOME, PRIVATE_MOUNTS, STORE, is_instance_private

SCAN_SECONDS = 30.0
MAX_FILES = 20_000
MAX_HASHED_BYTES = 8 * 2**20
MAX_LOOKUPS = 1000
"""Per scan, through the mount, where they are slow."""
SCRIPT_NAME = re.compile(r"\.(?:php\d?|phps|pht|phtml|phar|m?js|sh)\Z", re.IGNORECASE)
Parts = tuple[str, ...]
"""A path relative to the volume. A scan visits paths in the order of these tuples."""


@dataclass(frozen=True)
class Mounts:
    """The watched directories of the shared volume.

    Attributes:
        copy: Where to read them: this node's brick, which is much faster than the mount.
    """

    mount: Path
    copy: Path
    roots: frozenset[Parts]
    ignored: frozenset[Parts]

    @classmethod
    def of(cls, active: Instance, mount: Path, brick: Path, ignored_folders: Iterable[str]) -> Mounts:
        """``ignored_folders`` are relative to an application's root."""
        folders = [Path(HOME, folder.strip("/")) for folder in ignored_folders]
        roots: set[Parts] = set()
        ignored: set[Parts] = {(STORE,), (PRIVATE_MOUNTS,)}
        for item in (item for app in active.together for item in app.mounts):
            if item.shared and not is_instance_private(item.source) and not _is_in(Path(item.target), folders):
                source = Path(item.source).relative_to(mount)
                roots.add(source.parts)
                inner = (folder for folder in folders if folder.is_relative_to(item.target))
                ignored.update((source / folder.relative_to(item.target)).parts for folder in inner)
        outermost = frozenset(root for root in roots if not _is_below(root, roots - {root}))
        return cls(mount, brick if (brick / STORE).is_dir() else mount, outermost, frozenset(ignored))

    def scan(self, cursor: str, seconds: float = SCAN_SECONDS) -> tuple[dict[str, Item], str]:
        """Return the scripts after ``cursor`` by path, and the next cursor, which is empty at the end."""
        deadline, start = time.monotonic() + seconds, _parts(cursor)
        items: dict[str, Item] = {}
        stack = [(root, True) for root in sorted(self.roots, reverse=True)]
        while stack:
            parts, is_directory = stack.pop()
            is_new = parts > start
            if parts in self.ignored or not (is_new or (is_directory and start[: len(parts)] == parts)):
                continue
            path, detail = "/".join(parts), ""
            try:
                if is_directory:
                    stack += [((*parts, name), flag) for name, flag in _entries(self.copy / path)]
                else:
                    detail = _describe(self.copy / path)
            except (FileNotFoundError, NotADirectoryError):
                pass  # The application has removed it.
            except OSError as error:
                detail = f"unreadable ({error.strerror})"
            if detail:
                items[path] = Item("file", str(self.mount / path), {printable(detail)})
            if is_new and stack and (time.monotonic() >= deadline or len(items) >= MAX_FILES):
                return items, path
        return items, ""

    def removed(self, missing: Iterable[str], start: str, end: str) -> list[str]:
        """Return the missing paths between two cursors that are gone or ignored. A healing brick may lack files."""
        passed = [path for path in missing if _parts(start) < _parts(path) and (not end or _parts(path) <= _parts(end))]
        watched = {
            path for path in passed if _is_below(_parts(path), self.roots) and not _is_below(_parts(path), self.ignored)
        }
        gone = (path for path in islice(watched, MAX_LOOKUPS) if not os.path.lexists(self.mount / path))
        return [*(path for path in passed if path not in watched), *gone]


def _parts(path: str) -> Parts:
    return tuple(path.split("/")) if path else ()


def _is_in(path: Path, folders: Iterable[Path]) -> bool:
    return any(map(path.is_relative_to, folders))


def _is_below(parts: Parts, folders: Collection[Parts]) -> bool:
    return any(parts[: len(folder)] == folder for folder in folders)


def _entries(directory: Path) -> list[tuple[str, bool]]:
    """Return the subdirectories and scripts, last first, and whether each is a directory. Links are not followed."""
    with os.scandir(directory) as entries:
        found = ((entry.name, entry.is_dir(follow_symlinks=False)) for entry in entries)
        return sorted((item for item in found if item[1] or SCRIPT_NAME.search(item[0])), reverse=True)


def _describe(path: Path) -> str:
    if path.is_symlink():
        return f"link to {path.readlink()}"
    # O_NONBLOCK: opening a FIFO would wait for a writer.
    with os.fdopen(os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb") as stream:
        return f"{os.fstat(stream.fileno()).st_size} bytes with checksum {digest(stream.read(MAX_HASHED_BYTES) or b'')}"
