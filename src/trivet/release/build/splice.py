# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy a release archive with some files replaced or added, producing the same bytes as :mod:`archive` would.

Unchanged members are copied as raw tar blocks; parsing and rewriting them takes 30 seconds for a Magento project.
"""

from __future__ import annotations

import io
import os
import subprocess
import tarfile
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from tarfile import BLOCKSIZE
from typing import IO

from trivet.containers.shell import spawn
from trivet.release.build.archive import CHUNK_BYTES, COMPRESS, ROOT, ArchiveRules, ArchiveSummary, copy_member
from trivet.release.build.tree_id import blob_id

MemberPath = tuple[bytes, ...]
"""The components of a member's path. Archive members are sorted by this tuple."""


class CannotSplice(Exception):
    """The base archive cannot be patched; the message gives the reason."""


def splice(
    base: Path,
    archive: Path,
    folder: Path,
    changed: Mapping[str, str | None],
    rules: ArchiveRules,
    absent: Collection[str],
) -> ArchiveSummary:
    """Write ``archive`` as a copy of ``base`` with the changed files taken from ``folder``.

    Args:
        changed: For each changed path, the Git blob id that ``base`` must contain, or None for a new file.
        absent: Other paths that ``base`` must not contain.

    Raises:
        CannotSplice: ``base`` does not match ``changed`` or ``absent``.
        BuildError: A changed file is not allowed in a release.
    """
    with (
        spawn(["zstd", "-dcq", str(base)]) as source,
        spawn([*COMPRESS, str(archive)], stdin=subprocess.PIPE) as target,
    ):
        assert source.stdout is not None and target.stdin is not None
        splicer = _Splicer(source.stdout, target.stdin, folder, rules)
        with suppress(BrokenPipeError):
            splicer.run(
                {_member_path(name): old_blob for name, old_blob in changed.items()}, set(map(_member_path, absent))
            )
            target.stdin.close()
            source.stdout.read()
        if target.wait() != 0 or source.wait() != 0:
            raise CannotSplice("its archive could not be copied")
    return splicer.packed


class _Splicer:
    def __init__(self, source: IO[bytes], target: IO[bytes], folder: Path, rules: ArchiveRules) -> None:
        self._source, self._target, self._folder, self._rules = source, target, folder, rules
        self._written = 0
        self.packed = ArchiveSummary()

    def run(self, changed: Mapping[MemberPath, str | None], absent: Collection[MemberPath]) -> None:
        pending = sorted({path[:depth] for path in changed for depth in range(1, len(path) + 1)}, reverse=True)
        for path, header, size in _members(self._source):
            kind = header[-BLOCKSIZE:][156:157]
            while pending and pending[-1] < path:
                self._add(pending.pop(), changed)
            is_pending = bool(pending) and pending[-1] == path and bool(pending.pop())
            if path in absent or (is_pending and kind != (tarfile.REGTYPE if path in changed else tarfile.DIRTYPE)):
                raise CannotSplice(f"its build created {_relative_name(path)}")
            if path not in changed:
                self._copy(header, size, is_folder=kind == tarfile.DIRTYPE)
            elif blob_id(self._source.read(_padded(size))[:size]) == changed[path]:
                self._put(path)
            else:
                raise CannotSplice(f"its build modified {_relative_name(path)}")
        while pending:
            self._add(pending.pop(), changed)
        self._write(bytes(2 * BLOCKSIZE + -(self._written + 2 * BLOCKSIZE) % tarfile.RECORDSIZE))

    def _copy(self, header: bytes, size: int, *, is_folder: bool) -> None:
        self.packed.files += not is_folder
        self.packed.size_bytes += size
        self._write(header)
        for remaining in range(_padded(size), 0, -CHUNK_BYTES):
            self._write(self._source.read(min(remaining, CHUNK_BYTES)))

    def _add(self, path: MemberPath, changed: Mapping[MemberPath, str | None]) -> None:
        if changed.get(path) is not None:
            raise CannotSplice(f"its build removed {_relative_name(path)}")
        self._put(path)

    def _put(self, path: MemberPath) -> None:
        """Write a file or directory from the tree, with the same validation as for builder output."""
        buffer, blocks = io.BytesIO(), io.BytesIO()
        with tarfile.open(fileobj=buffer, mode="w") as single:
            single.add(
                self._folder / _relative_name(path),
                f"{ROOT}/{_relative_name(path)}",
                recursive=False,
                filter=_strip_special_bits,
            )
        buffer.seek(0)
        with (
            tarfile.open(fileobj=buffer) as single,
            tarfile.open(fileobj=blocks, mode="w", format=tarfile.GNU_FORMAT) as writer,
        ):
            copy_member(single.getmembers()[0], single, writer, self._rules, self.packed)
            self._write(blocks.getvalue())

    def _write(self, blocks: bytes) -> None:
        self._written += len(blocks)
        self._target.write(blocks)


def _strip_special_bits(member: tarfile.TarInfo) -> tarfile.TarInfo:
    """Drop the setgid bit, as tar does in a builder; every directory of a shared checkout has it."""
    member.mode &= 0o777
    return member


def _members(source: IO[bytes]) -> Iterator[tuple[MemberPath, bytes, int]]:
    """Yield the path, header blocks and size of each member. The caller must read the content."""
    header = name = b""
    while (block := source.read(BLOCKSIZE)).strip(b"\0"):
        kind, size = block[156:157], int(block[124:135], 8)
        header += block
        if kind in (tarfile.GNUTYPE_LONGNAME, tarfile.GNUTYPE_LONGLINK):
            header += (text := source.read(_padded(size)))
            name = text if kind == tarfile.GNUTYPE_LONGNAME else name
            continue
        yield tuple((name or block[:100]).rstrip(b"\0/").split(b"/")), header, size
        header = name = b""


def _padded(size: int) -> int:
    return size + -size % BLOCKSIZE


def _member_path(name: str) -> MemberPath:
    return tuple(os.fsencode(f"{ROOT}/{name}").split(b"/"))


def _relative_name(path: MemberPath) -> str:
    return os.fsdecode(b"/".join(path[1:]))
