# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a release archive. Segments that an earlier archive has are copied; only the others are read and compressed."""

from __future__ import annotations

import hashlib
import stat
import subprocess
import tarfile
import tempfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO

from trivet.containers.shell import spawn
from trivet.errors import BuildError
from trivet.node.services.application import segments
from trivet.node.services.application.segments import BLOCK_BYTES, DamagedSegment, Member, Segment
from trivet.release.build.settings import MIB

COMPRESS = ("zstd", "-q", "-5", "--single-thread", "--stdout")
AVERAGE_MEMBERS = 256
MAX_SEGMENT_BYTES = 16 * MIB
"""Uncompressed. A larger file forms a segment alone."""
TYPES = {stat.S_IFREG: tarfile.REGTYPE, stat.S_IFDIR: tarfile.DIRTYPE, stat.S_IFLNK: tarfile.SYMTYPE}

Reader = Callable[[Member], Iterable[bytes]]
"""Returns the content of a file."""


def split(members: Iterable[Member]) -> Iterator[list[Member]]:
    """Group members into segments. Names decide where one starts, so a change does not move the others' boundaries."""
    group: list[Member] = []
    size = 0
    for member in members:
        is_start = zlib.crc32(member.name.encode("utf-8", "surrogateescape")) % AVERAGE_MEMBERS == 0
        if group and (is_start or size + member.size > MAX_SEGMENT_BYTES):
            yield group
            group, size = [], 0
        group.append(member)
        size += member.size
    yield group


def pack(members: Sequence[Member], read: Reader, archive: Path, earlier: Iterable[Path] = ()) -> None:
    """Write ``archive``. Its bytes do not depend on the ``earlier`` archives.

    Raises:
        BuildError: A file has changed since it was listed, or the archive cannot be written.
    """
    known = {segment.key: (path, segment) for path in earlier for segment in segments.read_table(path)}
    table: list[Segment] = []
    try:
        with archive.open("w+b") as target:
            # A segment without members ends the tar stream.
            for group in (*split(members), []):
                key = segments.key_of(group)
                table.append(_copy(known, key, target) or _compress(group, key, read, target))
            target.write(segments.encode_table(table))
    except OSError as error:
        raise BuildError(f"cannot write the archive {archive}: {error}") from error


def _copy(known: Mapping[str, tuple[Path, Segment]], key: str, target: IO[bytes]) -> Segment | None:
    """Append a segment of an earlier archive; return None if there is no intact one."""
    if key not in known:
        return None
    (path, segment), offset = known[key], target.tell()
    with suppress(FileNotFoundError, DamagedSegment), path.open("rb") as source:
        segments.copy_segments(source, [segment], target)
        return segment._replace(offset=offset)
    target.truncate(target.seek(offset))
    return None


def _compress(group: Sequence[Member], key: str, read: Reader, target: IO[bytes]) -> Segment:
    offset = target.tell()
    target.flush()
    with (
        tempfile.TemporaryFile() as stderr,
        spawn(COMPRESS, stdin=subprocess.PIPE, stdout=target, stderr=stderr) as zstd,
    ):
        assert zstd.stdin is not None
        # The exit code of zstd gives the reason.
        with suppress(BrokenPipeError):
            zstd.stdin.writelines(_tar_blocks(group, read))
            zstd.stdin.close()
        if (code := zstd.wait()) != 0:
            stderr.seek(0)
            raise OSError(stderr.read().decode(errors="replace").strip() or f"zstd exited with code {code}")
    frame_bytes = target.seek(0, 2) - offset
    size = frame_bytes + target.write(segments.encode_manifest(group))
    digest = hashlib.sha256()
    target.seek(offset)
    while block := target.read(BLOCK_BYTES):
        digest.update(block)
    return Segment(key, digest.hexdigest(), offset, frame_bytes, size)


def _tar_blocks(group: Sequence[Member], read: Reader) -> Iterator[bytes]:
    for member in group:
        entry = tarfile.TarInfo(member.name)
        entry.type, entry.mode = TYPES[stat.S_IFMT(member.mode)], stat.S_IMODE(member.mode)
        entry.size, entry.mtime, entry.uname, entry.gname = member.size, member.mtime, "root", "root"
        entry.linkname = member.content if entry.issym() else ""
        yield entry.tobuf(tarfile.GNU_FORMAT, "utf-8")
        if entry.isreg():
            digest = hashlib.sha256()
            for block in read(member):
                digest.update(block)
                yield block
            if digest.hexdigest() != member.content:
                raise BuildError(f"/{member.name} changed while it was being packed; build again")
            yield bytes(-member.size % tarfile.BLOCKSIZE)
    if not group:
        yield bytes(2 * tarfile.BLOCKSIZE)
