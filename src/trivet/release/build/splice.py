# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy a release archive with some files replaced or added, producing the same bytes as a full build would."""

from __future__ import annotations

import io
import os
import stat
import subprocess
import tarfile
from collections.abc import Collection, Iterable, Mapping
from functools import lru_cache
from pathlib import Path, PurePosixPath

from trivet.node.services.application import segments
from trivet.node.services.application.segments import DamagedSegment, Member, Segment
from trivet.release.build.archive import ROOT, ArchiveRules, check_total, describe, read_file
from trivet.release.build.pack import pack
from trivet.release.build.tree_id import blob_id


class CannotSplice(Exception):
    """The base archive cannot be patched; the message gives the reason."""


def splice(
    base: Path,
    archive: Path,
    folder: Path,
    changed: Mapping[str, str | None],
    rules: ArchiveRules,
    absent: Collection[str],
) -> list[Member]:
    """Write ``archive`` as a copy of ``base`` with the changed files taken from ``folder``, and return its members.

    Args:
        changed: For each changed path, the Git blob id that ``base`` must contain, or None for a new file.
        absent: Other paths that ``base`` must not contain.

    Raises:
        CannotSplice: ``base`` does not match ``changed`` or ``absent``.
        BuildError: A changed file is not allowed in a release.
    """
    try:
        previous = _Archive(base)
        _check_unmodified(previous, changed, absent)
        members = dict(previous.members)
        for path in changed:
            for parent in PurePosixPath(ROOT, path).parents[:-1]:
                members[str(parent)] = Member(str(parent), stat.S_IFDIR | 0o755)
            members[f"{ROOT}/{path}"] = describe(folder, (path, _without_special_bits(folder / path)), rules, {})
        ordered = sorted(members.values(), key=lambda member: os.fsencode(member.name).split(b"/"))
        check_total(sum(member.size for member in ordered), rules)

        def read(member: Member) -> Iterable[bytes]:
            path = member.name.removeprefix(f"{ROOT}/")
            return read_file(f"{folder}/{path}") if path in changed else [previous.content(member.name)]

        pack(ordered, read, archive, [base])
    except (DamagedSegment, subprocess.CalledProcessError) as error:
        raise CannotSplice("its archive could not be read") from error
    return ordered


def _check_unmodified(previous: _Archive, changed: Mapping[str, str | None], absent: Collection[str]) -> None:
    def kind_of(path: str) -> int | None:
        return stat.S_IFMT(member.mode) if (member := previous.members.get(f"{ROOT}/{path}")) else None

    for path in absent:
        if kind_of(path) is not None:
            raise CannotSplice(f"its build created {path}")
    for path, old_blob in changed.items():
        for parent in PurePosixPath(path).parents[:-1]:
            if kind_of(str(parent)) not in (None, stat.S_IFDIR):
                raise CannotSplice(f"its build created {parent}")
        if kind_of(path) is None:
            if old_blob is not None:
                raise CannotSplice(f"its build removed {path}")
        elif kind_of(path) != stat.S_IFREG:
            raise CannotSplice(f"its build created {path}")
        elif blob_id(previous.content(f"{ROOT}/{path}")) != old_blob:
            raise CannotSplice(f"its build modified {path}")


def _without_special_bits(path: Path) -> os.stat_result:
    """Drop the setuid and setgid bits, as the copy into a builder does."""
    mode, *rest = path.lstat()
    return os.stat_result((stat.S_IFMT(mode) | mode & 0o777, *rest))


class _Archive:
    """Reads single files of an archive."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.members: dict[str, Member] = {}
        self._segments: dict[str, Segment] = {}
        self._files = lru_cache(maxsize=2)(self._decompress)
        if not (table := segments.read_table(path)):
            raise CannotSplice("an earlier Trivet version packed it")
        with path.open("rb") as source:
            for segment in table:
                for member in segments.read_members(source, segment):
                    self.members[member.name], self._segments[member.name] = member, segment

    def content(self, name: str) -> bytes:
        return self._files(self._segments[name])[name]

    def _decompress(self, segment: Segment) -> dict[str, bytes]:
        with self._path.open("rb") as source:
            compressed = b"".join(segments.read_blocks(source, segment))
        blocks = subprocess.run(["zstd", "-dcq"], input=compressed, capture_output=True, check=True).stdout
        with tarfile.open(fileobj=io.BytesIO(blocks), mode="r:", encoding="utf-8") as reader:
            return {item.name: blocks[item.offset_data : item.offset_data + item.size] for item in reader}
