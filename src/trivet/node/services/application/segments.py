# SPDX-License-Identifier: GPL-3.0-or-later
"""The layout of a release archive, which lets two releases share everything but their differences.

An archive is an ordinary ``.tar.zst`` file that consists of *segments*. A segment is a zstd frame with some hundred tar
members, followed by its manifest: their paths, modes and hashes. A table of all segments ends the file. Manifests and
table are skippable frames (RFC 8878, 3.1.2), which ``tar`` and ``zstd`` ignore. Archives from earlier Trivet versions
have no table.
"""

from __future__ import annotations

import hashlib
import json
import os
import stat
import struct
import zlib
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import IO, NamedTuple

BASE_MTIME = 1_000_000_000
MTIME_RANGE = 2**29
"""File mtimes fall within the 17 years after September 2001."""
SKIPPABLE_MAGIC = 0x184D2A54
HEADER = struct.Struct("<II")
"""The magic number and content size of a skippable frame."""
FOOTER = struct.Struct("<I8s")
"""The size of the table, and ``SIGNATURE``."""
SIGNATURE = b"segments"
BLOCK_BYTES = 2**20


class DamagedSegment(ValueError):
    """A segment does not match its checksum."""


class Member(NamedTuple):
    """A file, directory or symlink in an archive.

    Attributes:
        mode: File type and permissions, as in ``st_mode``.
        content: The SHA-256 of a file, or the target of a symlink.
    """

    name: str
    mode: int
    size: int = 0
    content: str = ""

    @property
    def mtime(self) -> int:
        return BASE_MTIME + (int(self.content[:8], 16) % MTIME_RANGE if stat.S_ISREG(self.mode) else 0)


class Segment(NamedTuple):
    """A row of the table.

    Attributes:
        key: Hash of the members. Segments with the same key unpack to the same files.
        sha256: Checksum of frame and manifest.
    """

    key: str
    sha256: str
    offset: int
    frame_bytes: int
    size_bytes: int


def key_of(members: Sequence[Member]) -> str:
    return hashlib.sha256(json.dumps(members).encode()).hexdigest()


def encode_manifest(members: Sequence[Member]) -> bytes:
    return _skippable(zlib.compress(json.dumps(members).encode(), 1))


def encode_table(segments: Sequence[Segment]) -> bytes:
    table = json.dumps(segments).encode()
    return _skippable(table + FOOTER.pack(len(table), SIGNATURE))


def _skippable(content: bytes) -> bytes:
    return HEADER.pack(SKIPPABLE_MAGIC, len(content)) + content


def read_table(archive: Path) -> list[Segment]:
    """Return an archive's segments; none if it is missing, unreadable or has no table."""
    try:
        with archive.open("rb", buffering=0) as stream:
            end = stream.seek(-FOOTER.size, os.SEEK_END)
            size, signature = FOOTER.unpack(stream.read(FOOTER.size))
            if signature != SIGNATURE:
                return []
            return [Segment(*row) for row in json.loads(os.pread(stream.fileno(), size, end - size))]
    except (OSError, ValueError, TypeError):
        return []


def read_members(archive: IO[bytes], segment: Segment) -> list[Member]:
    """Return a segment's manifest. Raise DamagedSegment if it does not match the table."""
    start = segment.frame_bytes + HEADER.size
    try:
        text = zlib.decompress(os.pread(archive.fileno(), segment.size_bytes - start, segment.offset + start))
    except zlib.error as error:
        raise DamagedSegment(f"the manifest at byte {segment.offset} is damaged") from error
    if hashlib.sha256(text).hexdigest() != segment.key:
        raise DamagedSegment(f"the manifest at byte {segment.offset} does not match its checksum")
    return [Member(*row) for row in json.loads(text)]


def read_blocks(archive: IO[bytes], segment: Segment) -> Iterable[bytes]:
    """Yield a segment's bytes. After the last, raise DamagedSegment if they do not match the table."""
    digest, end = hashlib.sha256(), segment.offset + segment.size_bytes
    for offset in range(segment.offset, end, BLOCK_BYTES):
        digest.update(block := os.pread(archive.fileno(), min(BLOCK_BYTES, end - offset), offset))
        yield block
    if digest.hexdigest() != segment.sha256:
        raise DamagedSegment(f"the segment at byte {segment.offset} does not match its checksum")


def copy_segments(archive: IO[bytes], segments: Iterable[Segment], target: IO[bytes]) -> None:
    """Append segments to ``target``. Any selection of them is a valid ``.tar.zst`` file."""
    for segment in segments:
        target.writelines(read_blocks(archive, segment))
