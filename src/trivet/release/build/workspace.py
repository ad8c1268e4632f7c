# SPDX-License-Identifier: GPL-3.0-or-later
"""The directory that a builder sees as /app. It persists between the builds of an application.

Each build starts from exactly the wanted files, but only those that differ are copied, and only those are hashed for
the archive. As in Git's index, a file counts as unchanged if its inode and ctime are, which no build hook can set.
"""

from __future__ import annotations

import hashlib
import json
import os
import stat
import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from trivet.containers.shell import remove_directory, run
from trivet.errors import BuildError
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.services.application.segments import Member
from trivet.release.build.archive import ArchiveRules, Entry, list_members, read_file, walk
from trivet.release.build.recipe import USER_ID

INDEX = "index.json"
SYNC_SECONDS = 900.0


class Origin(NamedTuple):
    """Where to copy a file from.

    Attributes:
        folder: The directory that has the file under the same path.
        version: Its Git mode, blob id and size.
    """

    folder: Path
    version: str


class Record(NamedTuple):
    """A file in the index. ``sha256`` is empty until the file has been searched for secrets."""

    version: str
    inode: int
    changed_ns: int
    sha256: str = ""

    def describes(self, status: os.stat_result) -> bool:
        return (self.inode, self.changed_ns) == (status.st_ino, status.st_ctime_ns)


def source_origins(folder: Path, blobs: Mapping[str, str]) -> dict[str, Origin]:
    """Return the origins of a tree's files. The size tells a file from its Git LFS pointer, which has the same id."""
    return {path: Origin(folder, f"{blob} {os.lstat(f'{folder}/{path}').st_size}") for path, blob in blobs.items()}


class Workspace:
    """The caller must hold the application's build lock.

    Args:
        secrets: Identifies the build's secrets. Files are searched again when it changes.
    """

    def __init__(self, directory: Path, secrets: str) -> None:
        self.directory, self.app, self._secrets = directory, directory / "app", secrets
        self._records: dict[str, Record] = {}
        with suppress(OSError, ValueError, KeyError, TypeError):
            index = json.loads((directory / INDEX).read_text(encoding="utf-8"))
            fields = None if index["secrets"] == secrets else -1
            self._records = {path: Record(*row[:fields]) for path, row in index["files"].items()}

    def restore(self, files: Mapping[str, Origin], directories: Collection[str] = ()) -> None:
        """Make the workspace contain exactly these files and directories."""
        wanted = set(directories)
        for path in files:
            while (path := path.rpartition("/")[0]) and path not in wanted:
                wanted.add(path)
        try:
            _reset_directory(self.app)
            for path in sorted(wanted - self._remove_others(files, wanted)):
                (self.app / path).mkdir()
                _reset_directory(self.app / path)
            for path, origin in files.items():
                if path not in self._records:
                    version = copy_file(f"{origin.folder}/{path}", target := f"{self.app}/{path}")
                    self.record((path, os.lstat(target)), version)
            self.wait_for_clock()
        except OSError as error:
            raise BuildError(f"cannot copy the files into the builder: {error}") from error

    def _remove_others(self, files: Mapping[str, Origin], directories: Collection[str]) -> set[str]:
        """Remove everything but the wanted directories and the unchanged files. Return the remaining directories."""
        trash = self.directory / "trash"
        remove_directory(trash)
        trash.mkdir()
        remaining, unchanged = set(), {}
        for number, (path, status) in enumerate(walk(self.app, directories.__contains__)):
            record, origin = self._records.get(path), files.get(path)
            if stat.S_ISDIR(status.st_mode) and path in directories:
                remaining.add(path)
                if stat.S_IMODE(status.st_mode) != 0o755:
                    _reset_directory(self.app / path)
            elif record and origin and record.version == origin.version and record.describes(status):
                unchanged[path] = record
            else:
                (self.app / path).rename(trash / str(number))
        remove_directory(trash)
        self._records = unchanged
        return remaining

    def entries(self) -> Iterator[tuple[Entry, bool]]:
        """Yield every entry, and whether it is a file that has not changed since it was recorded."""
        for path, status in walk(self.app):
            yield (path, status), path in self._records and self._records[path].describes(status)

    def record(self, entry: Entry, version: str) -> None:
        self._records[entry[0]] = Record(version, entry[1].st_ino, entry[1].st_ctime_ns)

    def wait_for_clock(self) -> None:
        """Wait for the file system's clock to advance, so that a later write changes the ctime of any file."""
        self.directory.touch()
        now = self.directory.stat().st_ctime_ns
        while self.directory.stat().st_ctime_ns == now:
            time.sleep(0.005)
            self.directory.touch()

    def members(self, rules: ArchiveRules) -> list[Member]:
        """Validate the build's result, and return the members of its archive. The builder must have stopped."""
        self._records = {path: record for path, record in self._records.items() if self._is_unchanged(path, record)}
        hashes = {path: record.sha256 for path, record in self._records.items() if record.sha256}
        members = list_members(self.app, rules, hashes)
        self._records = {path: Record(*record[:-1], hashes.get(path, "")) for path, record in self._records.items()}
        return members

    def _is_unchanged(self, path: str, record: Record) -> bool:
        try:
            return record.describes(os.lstat(f"{self.app}/{path}"))
        except OSError:
            return False

    def save(self) -> None:
        """Write the index once the files are on disk, so that it describes no empty files after a power failure."""
        run(["sync", "--file-system", str(self.directory)], timeout=SYNC_SECONDS)
        replace_file(self.directory / INDEX, json.dumps({"secrets": self._secrets, "files": self._records}), PRIVATE)


def _reset_directory(path: Path) -> None:
    os.chown(path, USER_ID, USER_ID)
    path.chmod(0o755)


def copy_file(source: str, target: str) -> str:
    """Copy a file or symlink for the build user. Return the :attr:`Origin.version` of what was copied."""
    status = os.lstat(source)
    digest = hashlib.sha1(b"blob %d\0" % status.st_size, usedforsecurity=False)
    if stat.S_ISLNK(status.st_mode):
        mode, link = stat.S_IFLNK, os.readlink(source)  # noqa: PTH115 (a Path would normalize the target)
        digest.update(os.fsencode(link))
        os.symlink(link, target)  # noqa: PTH211
    else:
        mode = stat.S_IFREG | (0o755 if status.st_mode & stat.S_IXUSR else 0o644)
        with open(target, "xb") as stream:  # noqa: PTH123
            os.fchmod(stream.fileno(), stat.S_IMODE(mode))
            for block in read_file(source):
                digest.update(block)
                stream.write(block)
    os.chown(target, USER_ID, USER_ID, follow_symlinks=False)
    return f"{mode:o} {digest.hexdigest()} {status.st_size}"
