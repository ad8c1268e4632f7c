# SPDX-License-Identifier: GPL-3.0-or-later
"""Extract a release archive, with hard links to an earlier release for the segments that both have."""

from __future__ import annotations

import os
import stat
import tempfile
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from trivet.node.common.atomic import replace_file
from trivet.node.common.command import run_command
from trivet.node.services.application import segments
from trivet.node.services.application.segments import BASE_MTIME, Member, Segment

TIMEOUT_SECONDS = 900.0
KEYS_FILE = "segments"
"""In a release's directory: the key of each segment that it was extracted from, one per line."""


def extract_all(archive: Path, directory: Path) -> None:
    argv = ["tar", "--extract", "--zstd", "--file", str(archive), "--directory", str(directory), "--no-same-owner"]
    # Avoid --delay-directory-restore: it makes tar 1.35 quadratic in the number of directories.
    run_command(["nice", "-n", "10", *argv, "--same-permissions"], TIMEOUT_SECONDS)


def record_keys(table: Sequence[Segment], directory: Path) -> None:
    replace_file(directory / KEYS_FILE, "".join(f"{segment.key}\n" for segment in table), 0o644, sync=False)


def recorded_keys(directory: Path) -> set[str]:
    with suppress(OSError, ValueError):
        return set((directory / KEYS_FILE).read_text(encoding="utf-8").split())
    return set()


def closest_release(table: Sequence[Segment], directories: Iterable[Path]) -> Path | None:
    """Return the release that shares the most segments with an archive; None if none shares any."""
    # The last segment has no members.
    keys = {segment.key for segment in table[:-1]}
    shared, directory = max(((len(keys & recorded_keys(path)), path) for path in directories), default=(0, None))
    return directory if shared else None


def extract_changes(archive: Path, table: Sequence[Segment], base: Path, directory: Path) -> None:
    """Give the same result as :func:`extract_all`, but link the files that ``base`` has instead of writing them."""
    shared = recorded_keys(base)
    directories: list[str] = []
    with archive.open("rb") as source, tempfile.NamedTemporaryFile(dir=directory) as changes:
        for segment in table:
            members = segments.read_members(source, segment)
            for member in members:
                if stat.S_ISDIR(member.mode):
                    directories.append(path := f"{directory}/{member.name}")
                    os.mkdir(path)  # noqa: PTH102 (pathlib doubles the time of this loop)
            if not (members and segment.key in shared and _link(members, base, directory)):
                segments.copy_segments(source, [segment], changes)
        changes.flush()
        extract_all(Path(changes.name), directory)
    for path in directories:
        os.chmod(path, 0o755)  # noqa: PTH101
        os.utime(path, (BASE_MTIME, BASE_MTIME))


def _link(members: Collection[Member], base: Path, directory: Path) -> bool:
    """Link a segment's files. Return False if one was edited or removed in ``base``; tar then replaces the links."""
    try:
        for member in members:
            if stat.S_ISDIR(member.mode):
                continue
            status = os.lstat(source := f"{base}/{member.name}")
            size = status.st_size if stat.S_ISREG(status.st_mode) else 0
            if (status.st_mode, size, status.st_mtime) != (member.mode, member.size, member.mtime):
                return False
            os.link(source, f"{directory}/{member.name}", follow_symlinks=False)
    except OSError:
        return False
    return True
