# SPDX-License-Identifier: GPL-3.0-or-later
"""Extract a release archive, reusing the files of earlier releases for the segments that they share with it."""

from __future__ import annotations

import os
import shutil
import stat
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from trivet.node.common.atomic import replace_file
from trivet.node.common.command import run_command
from trivet.node.services.application import segments
from trivet.node.services.application.segments import Member, Segment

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
    """Give the same result as :func:`extract_all`, but link the files that ``base`` has instead of writing them.

    Args:
        directory: Empty, or an unused release. Its files and directories stay if the archive has them too.
    """
    shared, own = recorded_keys(base), recorded_keys(directory)
    with archive.open("rb") as source, tempfile.NamedTemporaryFile(dir=directory.parent) as changes:
        manifests = [(segment, segments.read_members(source, segment)) for segment in table]
        directories = [item for _, members in manifests for item in members if stat.S_ISDIR(item.mode)]
        reusable = (item for segment, members in manifests if segment.key in own for item in members)
        present = _remove_others(directory, {item.name: item for item in (*directories, *reusable)})
        for item in directories:
            if item.name not in present:
                os.mkdir(f"{directory}/{item.name}")  # noqa: PTH102 (pathlib doubles the time of these loops)
        for segment, members in manifests:
            missing = [item for item in members if item.name not in present and not stat.S_ISDIR(item.mode)]
            # The segment without members ends the tar stream.
            if not members or (missing and not (segment.key in shared and _link(missing, base, directory))):
                segments.copy_segments(source, [segment], changes)
        changes.flush()
        extract_all(Path(changes.name), directory)
    for item in directories:
        if not _matches(item, os.lstat(path := f"{directory}/{item.name}")):
            os.chmod(path, stat.S_IMODE(item.mode))  # noqa: PTH101
            os.utime(path, (item.mtime, item.mtime))


def _matches(member: Member, status: os.stat_result) -> bool:
    """Detect an edit on this node. The mtime of a file is derived from its content."""
    size = status.st_size if stat.S_ISREG(status.st_mode) else 0
    return (status.st_mode, size, status.st_mtime) == (member.mode, member.size, member.mtime)


def _remove_others(directory: Path, wanted: Mapping[str, Member]) -> set[str]:
    """Remove everything but the wanted directories and the intact wanted files. Return what remains."""
    present, pending = set(), [""]
    while pending:
        prefix = pending.pop()
        for entry in list(os.scandir(f"{directory}/{prefix}")):
            member = wanted.get(name := prefix + entry.name)
            if not entry.is_dir(follow_symlinks=False):
                if member and _matches(member, entry.stat(follow_symlinks=False)):
                    present.add(name)
                else:
                    Path(entry).unlink()
            elif member and stat.S_ISDIR(member.mode):
                present.add(name)
                pending.append(f"{name}/")
            else:
                shutil.rmtree(entry)
    return present


def _link(members: Iterable[Member], base: Path, directory: Path) -> bool:
    """Link files. Return False if one was edited or removed in ``base``; tar then replaces the links."""
    try:
        for member in members:
            if not _matches(member, os.lstat(source := f"{base}/{member.name}")):
                return False
            os.link(source, f"{directory}/{member.name}", follow_symlinks=False)
    except OSError:
        return False
    return True
