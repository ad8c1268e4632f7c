# SPDX-License-Identifier: GPL-3.0-or-later
"""Merge an overlay's changes into the underlying directory, and revert them. Each file is replaced atomically.

The upper layer of an overlayfs mount holds new and changed files, a 0/0 device for each removed file, and an extended
attribute on each recreated directory. Customers may have written to the underlying directory in the meantime, so
files newer than the overlay are never removed.
"""

from __future__ import annotations

import contextlib
import filecmp
import json
import os
import shutil
import stat
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.node.common.command import run_command

XATTR_NAMESPACES = ("trusted", "user")
"""Extended attribute namespaces used by overlayfs. Unprivileged containers use ``user``."""
OPAQUE, RENAMED, NO_DATA = "overlay.opaque", "overlay.redirect", "overlay.metacopy"
COPY_SECONDS = 3600.0
STAGED_PREFIX = ".trivet-"
"""Name prefix of files that are still being written."""


@dataclass(frozen=True)
class Overlay:
    """An overlayfs mount.

    Attributes:
        written: The upper directory.
        seen: The merged view.
        since: Creation time in epoch seconds. 0 means that nothing may be removed from the underlying directory.
    """

    written: Path
    seen: Path
    since: float

    @property
    def renamed(self) -> Path:
        """Directory for copies of renamed entries. overlayfs leaves their data under the old name, which is removed."""
        return self.written.with_name("renamed")


class Merge:
    """A revertible merge of an overlay into one directory.

    Args:
        backup: Directory for replaced files. Must be on the same file system as ``target``.
        is_excluded: Returns whether to skip a path, given relative to ``target``.
    """

    def __init__(self, target: Path, backup: Path, is_excluded: Callable[[str], bool] = lambda path: False) -> None:
        self._target = target
        self._files = backup / "files"
        self._log = backup / "log"
        self._is_excluded = is_excluded

    def apply(self, overlay: Overlay) -> int:
        """Apply the overlay and return the number of changed files and directories. Safe to repeat if interrupted.

        Raises:
            OSError: A write failed. :meth:`revert` undoes the changes made so far.
        """
        self._files.mkdir(mode=0o700, parents=True, exist_ok=True)
        if not overlay.renamed.exists():
            _copy_renamed(overlay)
        return sum(1 for _ in self._merge_entries(overlay, ""))

    def _merge_entries(self, overlay: Overlay, directory: str) -> Iterator[str]:
        with os.scandir(overlay.written / directory) as scan:
            entries = sorted(scan, key=lambda entry: entry.name)
        for entry in entries:
            path = f"{directory}{entry.name}"
            if self._is_excluded(path):
                continue
            status = entry.stat(follow_symlinks=False)
            if stat.S_ISCHR(status.st_mode) and status.st_rdev == 0:
                yield from self._remove(path, overlay.since)
            elif stat.S_ISDIR(status.st_mode):
                yield from self._merge_directory(overlay, path, status)
            elif stat.S_ISREG(status.st_mode) or stat.S_ISLNK(status.st_mode):
                yield from self._merge_file(overlay, path, status)

    def _merge_directory(self, overlay: Overlay, path: str, status: os.stat_result) -> Iterator[str]:
        target, written = self._target / path, overlay.written / path
        if _has_attribute(written, RENAMED):
            overlay = Overlay(overlay.renamed, overlay.renamed, overlay.since)
        if target.is_symlink() or (target.exists() and not target.is_dir()):
            yield from self._remove(path, float("inf"))
        if not target.is_dir():
            self._record(new=path)
            target.mkdir()
            yield path
        elif _has_attribute(written, OPAQUE) or overlay.written == overlay.seen:
            for name in sorted(_names(target) - _names(overlay.written / path)):
                if not self._is_excluded(f"{path}/{name}"):
                    yield from self._remove(f"{path}/{name}", overlay.since)
        yield from self._merge_entries(overlay, f"{path}/")
        self._copy_permissions(path, status)

    def _merge_file(self, overlay: Overlay, path: str, status: os.stat_result) -> Iterator[str]:
        written = overlay.written / path
        is_renamed = _has_attribute(written, RENAMED)
        target, source = self._target / path, (overlay.renamed if is_renamed else overlay.seen) / path
        if _has_same_content(source, target, has_data=is_renamed or not _has_attribute(written, NO_DATA)):
            self._copy_permissions(path, status)
            return
        if _is_directory(target):
            yield from self._remove(path, float("inf"))
        elif os.path.lexists(target):
            self._back_up(path)
        else:
            self._record(new=path)
        staged = target.with_name(f"{STAGED_PREFIX}{os.getpid()}")
        staged.unlink(missing_ok=True)
        shutil.copy2(source, staged, follow_symlinks=False)
        os.chown(staged, status.st_uid, status.st_gid, follow_symlinks=False)
        staged.replace(target)
        yield path

    def _remove(self, path: str, before: float) -> Iterator[str]:
        """Remove the files under ``path`` that were last written before ``before``."""
        target = self._target / path
        if not before:
            return
        if _is_directory(target):
            for name in sorted(_names(target)):
                yield from self._remove(f"{path}/{name}", before)
            status = target.stat()
            with contextlib.suppress(OSError):  # Another process wrote to it.
                target.rmdir()
                self._record(folder=path, **_permissions(status))
                yield path
        elif os.path.lexists(target) and (self._is_backed_up(path) or _written_at(target) < before):
            self._back_up(path)
            target.unlink(missing_ok=True)
            yield path

    def _back_up(self, path: str) -> None:
        """Back up a file before it is replaced or removed. A repeated merge keeps the first backup."""
        backup = self._files / path
        backup.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        if not self._is_backed_up(path):
            os.link(self._target / path, backup, follow_symlinks=False)

    def _is_backed_up(self, path: str) -> bool:
        return os.path.lexists(self._files / path)

    def _copy_permissions(self, path: str, wanted: os.stat_result) -> None:
        target = self._target / path
        status = target.lstat()
        if (status.st_uid, status.st_gid) != (wanted.st_uid, wanted.st_gid):
            self._record(rights=path, **_permissions(status))
            os.chown(target, wanted.st_uid, wanted.st_gid, follow_symlinks=False)
        if not stat.S_ISLNK(status.st_mode) and stat.S_IMODE(status.st_mode) != stat.S_IMODE(wanted.st_mode):
            self._record(rights=path, **_permissions(status))
            target.chmod(stat.S_IMODE(wanted.st_mode))

    def _record(self, **values: object) -> None:
        """Append an undo record for a change that has no backup file."""
        with self._log.open("a", encoding="utf-8") as stream:
            stream.write(json.dumps(values) + "\n")

    def revert(self) -> int:
        """Undo the merge, if any, and return the number of changed files and directories."""
        records = self._log.read_text(encoding="utf-8").split("\n") if self._log.exists() else []
        changed = 0
        # A partial record comes from a killed process, which never performed that step.
        for line in filter(_is_complete_record, reversed(records)):
            changed += self._undo(json.loads(line))
        for directory, _, names in os.walk(self._files):
            for name in names:
                backup = Path(directory, name)
                target = self._target / backup.relative_to(self._files)
                target.parent.mkdir(parents=True, exist_ok=True)
                backup.replace(target)
                changed += 1
        shutil.rmtree(self._files.parent, ignore_errors=True)
        return changed

    def _undo(self, record: dict[str, Any]) -> int:
        if "new" in record:
            target = self._target / record["new"]
            with contextlib.suppress(OSError):  # Keep a directory that others wrote to.
                if _is_directory(target):
                    target.rmdir()
                else:
                    target.unlink()
                return 1
            return 0
        target = self._target / (record.get("folder") or record["rights"])
        if "folder" in record:
            target.mkdir(parents=True, exist_ok=True)
        with contextlib.suppress(FileNotFoundError):
            uid, gid = record["owner"]
            os.chown(target, uid, gid, follow_symlinks=False)
            if not target.is_symlink():
                target.chmod(record["mode"])
            return 1
        return 0


def _copy_renamed(overlay: Overlay) -> None:
    """Copy all renamed entries before the merge removes anything."""
    staged = overlay.renamed.with_name("renaming")
    shutil.rmtree(staged, ignore_errors=True)
    staged.mkdir(mode=0o700)
    for directory, directories, files in os.walk(overlay.written):
        for name in [name for name in (*directories, *files) if _has_attribute(Path(directory, name), RENAMED)]:
            path = Path(directory, name).relative_to(overlay.written)
            (staged / path).parent.mkdir(parents=True, exist_ok=True)
            argv = ["cp", "--archive", "--no-target-directory", str(overlay.seen / path), str(staged / path)]
            run_command(argv, COPY_SECONDS)
            if name in directories:
                directories.remove(name)
    staged.rename(overlay.renamed)


def _is_complete_record(line: str) -> bool:
    try:
        return bool(json.loads(line))
    except ValueError:
        return False


def _permissions(status: os.stat_result) -> dict[str, object]:
    return {"mode": stat.S_IMODE(status.st_mode), "owner": [status.st_uid, status.st_gid]}


def _is_directory(path: Path) -> bool:
    return path.is_dir() and not path.is_symlink()


def _names(directory: Path) -> set[str]:
    return {path.name for path in directory.iterdir()}


def _written_at(path: Path) -> float:
    """Return the later of mtime and ctime, because a copied file can carry an older mtime."""
    status = path.lstat()
    return max(status.st_mtime, status.st_ctime)


def _has_attribute(path: Path, name: str) -> bool:
    for namespace in XATTR_NAMESPACES:
        with contextlib.suppress(OSError):
            os.getxattr(path, f"{namespace}.{name}", follow_symlinks=False)
            return True
    return False


def _has_same_content(source: Path, target: Path, *, has_data: bool) -> bool:
    """Return whether the target already has the source's content.

    Args:
        has_data: False if overlayfs copied only the metadata.
    """
    if not os.path.lexists(target):
        return False
    if source.is_symlink() or target.is_symlink():
        return source.is_symlink() and target.is_symlink() and source.readlink() == target.readlink()
    return target.is_file() and (not has_data or filecmp.cmp(source, target, shallow=False))
