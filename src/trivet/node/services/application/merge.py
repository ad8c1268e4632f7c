# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings what was written over a folder to the folder itself, and takes it back: each file whole or not at all.

What is written over a folder is an *overlay* (the kernel's overlayfs): new and changed files as they are, a device 0/0
for each that was removed, a mark on folders that were made anew. The folder may have changed meanwhile, by customers.
So nothing goes that is younger than the overlay.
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

from trivet.node.common.command import run_command

SPACES = ("trusted", "user")
"""Where the kernel keeps its marks: the second in a container without rights on the machine."""
OPAQUE, RENAMED, NO_DATA = "overlay.opaque", "overlay.redirect", "overlay.metacopy"
COPY_SECONDS = 3600.0
STAGED = ".trivet-"
"""Begins the name of a file that is being written."""


@dataclass(frozen=True)
class Overlay:
    """What was written over a folder.

    Attributes:
        written: the kernel's upper folder.
        seen: both together, as the writer saw them.
        since: seconds since the epoch at which it began; 0 when nothing of the folder may go.
    """

    written: Path
    seen: Path
    since: float

    @property
    def renamed(self) -> Path:
        """Copies of what was renamed: the kernel left it in the folder, from where it goes."""
        return self.written.with_name("renamed")


class Merge:
    """One folder that an overlay is brought to.

    Args:
        target: the folder.
        kept: a folder of the same file system, for what is replaced.
        passed_over: whether a path, relative to the folder, stays as it is.
    """

    def __init__(self, target: Path, kept: Path, passed_over: Callable[[str], bool] = lambda path: False) -> None:
        self._target = target
        self._files = kept / "files"
        self._log = kept / "log"
        self._passed_over = passed_over

    def take(self, overlay: Overlay) -> int:
        """Bring what was written to the folder; how many files and folders changed.

        Done again after it was broken off it comes to the same end.

        Raises:
            OSError: something cannot be written; :meth:`give_back` undoes what was.
        """
        self._files.mkdir(mode=0o700, parents=True, exist_ok=True)
        if not overlay.renamed.exists():
            _copy_renamed(overlay)
        return sum(1 for _ in self._folder(overlay, ""))

    def _folder(self, overlay: Overlay, folder: str) -> Iterator[str]:
        with os.scandir(overlay.written / folder) as found:
            entries = sorted(found, key=lambda entry: entry.name)
        for entry in entries:
            path = f"{folder}{entry.name}"
            if self._passed_over(path):
                continue
            own = entry.stat(follow_symlinks=False)
            if stat.S_ISCHR(own.st_mode) and own.st_rdev == 0:
                yield from self._removed(path, overlay.since)
            elif stat.S_ISDIR(own.st_mode):
                yield from self._taken_folder(overlay, path, own)
            elif stat.S_ISREG(own.st_mode) or stat.S_ISLNK(own.st_mode):
                yield from self._taken_file(overlay, path, own)

    def _taken_folder(self, overlay: Overlay, path: str, own: os.stat_result) -> Iterator[str]:
        target, written = self._target / path, overlay.written / path
        if _mark(written, RENAMED):
            overlay = Overlay(overlay.renamed, overlay.renamed, overlay.since)
        if target.is_symlink() or (target.exists() and not target.is_dir()):
            yield from self._removed(path, float("inf"))
        if not target.is_dir():
            self._note(new=path)
            target.mkdir()
            yield path
        elif _mark(written, OPAQUE) or overlay.written == overlay.seen:
            for name in sorted(_names(target) - _names(overlay.written / path)):
                if not self._passed_over(f"{path}/{name}"):
                    yield from self._removed(f"{path}/{name}", overlay.since)
        yield from self._folder(overlay, f"{path}/")
        self._same_rights(path, own)

    def _taken_file(self, overlay: Overlay, path: str, own: os.stat_result) -> Iterator[str]:
        written = overlay.written / path
        is_renamed = _mark(written, RENAMED)
        target, source = self._target / path, (overlay.renamed if is_renamed else overlay.seen) / path
        if _same(source, target, has_data=is_renamed or not _mark(written, NO_DATA)):
            self._same_rights(path, own)
            return
        if target.is_dir() and not target.is_symlink():
            yield from self._removed(path, float("inf"))
        elif os.path.lexists(target):
            self._keep(path)
        else:
            self._note(new=path)
        staged = target.with_name(f"{STAGED}{os.getpid()}")
        staged.unlink(missing_ok=True)
        shutil.copy2(source, staged, follow_symlinks=False)
        os.chown(staged, own.st_uid, own.st_gid, follow_symlinks=False)
        staged.replace(target)
        yield path

    def _removed(self, path: str, before: float) -> Iterator[str]:
        """Remove what is older than a moment."""
        target = self._target / path
        if not before:
            return
        if target.is_dir() and not target.is_symlink():
            for name in sorted(_names(target)):
                yield from self._removed(f"{path}/{name}", before)
            own = target.stat()
            with contextlib.suppress(OSError):  # Somebody wrote into it.
                target.rmdir()
                self._note(folder=path, mode=stat.S_IMODE(own.st_mode), owner=[own.st_uid, own.st_gid])
                yield path
        elif os.path.lexists(target) and (self._is_kept(path) or _written_at(target) < before):
            self._keep(path)
            target.unlink(missing_ok=True)
            yield path

    def _keep(self, path: str) -> None:
        """Keep a file before it goes; the first one, when it is done again."""
        kept = self._files / path
        kept.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        if not self._is_kept(path):
            os.link(self._target / path, kept, follow_symlinks=False)

    def _is_kept(self, path: str) -> bool:
        return os.path.lexists(self._files / path)

    def _same_rights(self, path: str, wanted: os.stat_result) -> None:
        target = self._target / path
        own = target.lstat()
        if (own.st_uid, own.st_gid) != (wanted.st_uid, wanted.st_gid):
            self._note(rights=path, mode=stat.S_IMODE(own.st_mode), owner=[own.st_uid, own.st_gid])
            os.chown(target, wanted.st_uid, wanted.st_gid, follow_symlinks=False)
        if not stat.S_ISLNK(own.st_mode) and stat.S_IMODE(own.st_mode) != stat.S_IMODE(wanted.st_mode):
            self._note(rights=path, mode=stat.S_IMODE(own.st_mode), owner=[own.st_uid, own.st_gid])
            target.chmod(stat.S_IMODE(wanted.st_mode))

    def _note(self, **values: object) -> None:
        """Say what is done next to something of which no copy is kept."""
        with self._log.open("a", encoding="utf-8") as stream:
            stream.write(json.dumps(values) + "\n")
            stream.flush()

    def give_back(self) -> int:
        """Have the folder as it was before; how many files and folders changed. Harmless when nothing was taken."""
        noted = self._log.read_text(encoding="utf-8").split("\n") if self._log.exists() else []
        changed = 0
        # What a killed program was just writing is of a step that was not done.
        for line in filter(_is_whole, reversed(noted)):
            changed += self._undo(json.loads(line))
        for folder, _, names in os.walk(self._files):
            for name in names:
                kept = Path(folder, name)
                target = self._target / kept.relative_to(self._files)
                target.parent.mkdir(parents=True, exist_ok=True)
                kept.replace(target)
                changed += 1
        shutil.rmtree(self._files.parent, ignore_errors=True)
        return changed

    def _undo(self, noted: dict[str, object]) -> int:
        if "new" in noted:
            target = self._target / str(noted["new"])
            with contextlib.suppress(FileNotFoundError, OSError):  # A folder into which somebody wrote stays.
                if target.is_dir() and not target.is_symlink():
                    target.rmdir()
                else:
                    target.unlink()
                return 1
            return 0
        target = self._target / str(noted.get("folder") or noted["rights"])
        if "folder" in noted:
            target.mkdir(parents=True, exist_ok=True)
        with contextlib.suppress(FileNotFoundError):
            owner = noted["owner"]
            assert isinstance(owner, list)
            os.chown(target, *owner, follow_symlinks=False)
            if not target.is_symlink():
                target.chmod(int(str(noted["mode"])))
            return 1
        return 0


def _copy_renamed(overlay: Overlay) -> None:
    """Copy what was renamed, all of it before anything goes."""
    staged = overlay.renamed.with_name("renaming")
    shutil.rmtree(staged, ignore_errors=True)
    staged.mkdir(mode=0o700)
    for folder, folders, files in os.walk(overlay.written):
        for name in [name for name in (*folders, *files) if _mark(Path(folder, name), RENAMED)]:
            path = Path(folder, name).relative_to(overlay.written)
            (staged / path).parent.mkdir(parents=True, exist_ok=True)
            words = ["cp", "--archive", "--no-target-directory", str(overlay.seen / path), str(staged / path)]
            run_command(words, COPY_SECONDS)
            if name in folders:
                folders.remove(name)
    staged.rename(overlay.renamed)


def _is_whole(line: str) -> bool:
    try:
        return bool(json.loads(line))
    except ValueError:
        return False


def _names(folder: Path) -> set[str]:
    with os.scandir(folder) as found:
        return {entry.name for entry in found}


def _written_at(path: Path) -> float:
    """When a file got here or was written: a copy may bring an older time of writing along."""
    own = path.lstat()
    return max(own.st_mtime, own.st_ctime)


def _mark(path: Path, name: str) -> bool:
    """Whether the kernel has marked a file or folder of an overlay."""
    for space in SPACES:
        with contextlib.suppress(OSError):
            os.getxattr(path, f"{space}.{name}", follow_symlinks=False)
            return True
    return False


def _same(source: Path, target: Path, *, has_data: bool) -> bool:
    """Whether a file is there already with this content.

    Args:
        has_data: the kernel copied its content; else only its rights were changed.
    """
    if not os.path.lexists(target):
        return False
    if source.is_symlink() or target.is_symlink():
        return source.is_symlink() and target.is_symlink() and source.readlink() == target.readlink()
    return target.is_file() and (not has_data or filecmp.cmp(source, target, shallow=False))
