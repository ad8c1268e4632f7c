# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes the archive of a release anew with some files exchanged or added: as :mod:`archive` would have packed it.

All other members are copied as the blocks that they are. To parse and write each takes half a minute for a shop.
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

from trivet.containers.shell import started
from trivet.release.build.archive import CHUNK_BYTES, COMPRESS, ROOT, Packed, Rules, copy_member
from trivet.release.build.tree_id import blob_id

Place = tuple[bytes, ...]
"""The parts of a name. Members stand in the order of these."""


class Unfit(Exception):
    """The archive is not what the files could be put into; says why."""


def splice(
    base: Path, archive: Path, folder: Path, changed: Mapping[str, str | None], rules: Rules, absent: Collection[str]
) -> Packed:
    """Write the archive.

    Args:
        folder: has the files.
        changed: by their names, Git's id of what ``base`` must have in their place; None where it must have nothing.
        absent: further names that it must not have.

    Raises:
        Unfit: it has something else.
        BuildError: a release must not have one of the files.
    """
    with (
        started(["zstd", "-dcq", str(base)]) as source,
        started([*COMPRESS, str(archive)], stdin=subprocess.PIPE) as target,
    ):
        assert source.stdout is not None and target.stdin is not None
        splicer = _Splicer(source.stdout, target.stdin, folder, rules)
        with suppress(BrokenPipeError):
            splicer.run({_place(name): was for name, was in changed.items()}, set(map(_place, absent)))
            target.stdin.close()
            source.stdout.read()
        if target.wait() != 0 or source.wait() != 0:
            raise Unfit("its archive could not be copied")
    return splicer.packed


class _Splicer:
    def __init__(self, source: IO[bytes], target: IO[bytes], folder: Path, rules: Rules) -> None:
        self._source, self._target, self._folder, self._rules = source, target, folder, rules
        self._written = 0
        self.packed = Packed()

    def run(self, changed: Mapping[Place, str | None], absent: Collection[Place]) -> None:
        due = sorted({place[:depth] for place in changed for depth in range(1, len(place) + 1)}, reverse=True)
        for place, head, size in _members(self._source):
            kind = head[-BLOCKSIZE:][156:157]
            while due and due[-1] < place:
                self._add(due.pop(), changed)
            is_due = bool(due) and due[-1] == place and bool(due.pop())
            if place in absent or (is_due and kind != (tarfile.REGTYPE if place in changed else tarfile.DIRTYPE)):
                raise Unfit(f"its build made {_name(place)}")
            if place not in changed:
                self._copy(head, size, is_folder=kind == tarfile.DIRTYPE)
            elif blob_id(self._source.read(_padded(size))[:size]) == changed[place]:
                self._put(place)
            else:
                raise Unfit(f"its build wrote {_name(place)}")
        while due:
            self._add(due.pop(), changed)
        self._write(bytes(2 * BLOCKSIZE + -(self._written + 2 * BLOCKSIZE) % tarfile.RECORDSIZE))

    def _copy(self, head: bytes, size: int, *, is_folder: bool) -> None:
        self.packed.files += not is_folder
        self.packed.size_bytes += size
        self._write(head)
        for left in range(_padded(size), 0, -CHUNK_BYTES):
            self._write(self._source.read(min(left, CHUNK_BYTES)))

    def _add(self, place: Place, changed: Mapping[Place, str | None]) -> None:
        if changed.get(place) is not None:
            raise Unfit(f"its build removed {_name(place)}")
        self._put(place)

    def _put(self, place: Place) -> None:
        """A file or folder of the tree, checked and written as any that a builder hands over."""
        handed, blocks = io.BytesIO(), io.BytesIO()
        with tarfile.open(fileobj=handed, mode="w") as one:
            one.add(self._folder / _name(place), f"{ROOT}/{_name(place)}", recursive=False, filter=_as_unpacked)
        handed.seek(0)
        with (
            tarfile.open(fileobj=handed) as one,
            tarfile.open(fileobj=blocks, mode="w", format=tarfile.GNU_FORMAT) as written,
        ):
            copy_member(one.getmembers()[0], one, written, self._rules, self.packed)
            self._write(blocks.getvalue())

    def _write(self, blocks: bytes) -> None:
        self._written += len(blocks)
        self._target.write(blocks)


def _as_unpacked(member: tarfile.TarInfo) -> tarfile.TarInfo:
    """The tar of a builder drops the setgid bit, which every folder of a shared checkout has."""
    member.mode &= 0o777
    return member


def _members(source: IO[bytes]) -> Iterator[tuple[Place, bytes, int]]:
    """Place, header blocks and size of each member. The caller reads its content."""
    head = name = b""
    while (block := source.read(BLOCKSIZE)).strip(b"\0"):
        kind, size = block[156:157], int(block[124:135], 8)
        head += block
        if kind in (tarfile.GNUTYPE_LONGNAME, tarfile.GNUTYPE_LONGLINK):
            head += (text := source.read(_padded(size)))
            name = text if kind == tarfile.GNUTYPE_LONGNAME else name
            continue
        yield tuple((name or block[:100]).rstrip(b"\0/").split(b"/")), head, size
        head = name = b""


def _padded(size: int) -> int:
    return size + -size % BLOCKSIZE


def _place(name: str) -> Place:
    return tuple(os.fsencode(f"{ROOT}/{name}").split(b"/"))


def _name(place: Place) -> str:
    return os.fsdecode(b"/".join(place[1:]))
