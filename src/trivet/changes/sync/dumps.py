# SPDX-License-Identifier: GPL-3.0-or-later
"""Decompress database dumps and remove their DEFINER clauses."""

from __future__ import annotations

import gzip
import io
import re
import shutil
import subprocess
import threading
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import IO

from trivet.errors import InputError
from trivet.machines.app_access.streams import Sink
from trivet.model import Environment
from trivet.release.project.routes import PRODUCTION

GZIP, ZSTD = b"\x1f\x8b", b"\x28\xb5\x2f\xfd"
"""Magic numbers (RFC 1952, RFC 8878)."""
PEEK_BYTES = 4
_ACCOUNT = rb"DEFINER *= *`(?:[^`]|``)*`@`(?:[^`]|``)*` *"
_DEFINER_CLAUSE = re.compile(
    # As mariadb-dump writes triggers and events, views, and routines.
    rb"^(/\*!\d+ CREATE\*/ /\*!\d+ |/\*!\d+ |CREATE (?:OR REPLACE )?(?:ALGORITHM=\w+ )?)" + _ACCOUNT
)


def is_production(environment: Environment) -> bool:
    return any(name.lower() in PRODUCTION for name in (environment.branch, environment.name, environment.label))


class _CountingReader(io.RawIOBase):
    """Wraps a stream and reports the number of bytes read so far."""

    def __init__(self, stream: IO[bytes], on_progress: Callable[[int], None]) -> None:
        self._stream = stream
        self._on_progress = on_progress
        self._count = 0

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: memoryview) -> int:  # type: ignore[override]
        block = self._stream.read(len(buffer))
        buffer[: len(block)] = block
        self._count += len(block)
        self._on_progress(self._count)
        return len(block)


@contextmanager
def decompressed(stream: IO[bytes], on_progress: Callable[[int], None], name: str = "the dump") -> Iterator[IO[bytes]]:
    """Yield the SQL of a dump that is uncompressed or compressed with gzip or zstd.

    Args:
        on_progress: called with the number of input bytes read so far.
        name: the file name, for messages.

    Raises:
        InputError: the dump is corrupt, or needs zstd and zstd is not installed.
    """
    counted = io.BufferedReader(_CountingReader(stream, on_progress), 1024 * 1024)
    magic = counted.peek(PEEK_BYTES)[:PEEK_BYTES]
    if magic.startswith(GZIP):
        with gzip.GzipFile(fileobj=counted) as unpacked:
            try:
                yield unpacked  # type: ignore[misc]
            except (EOFError, gzip.BadGzipFile, zlib.error) as problem:
                raise InputError(f"{name} is corrupt: {problem}", "dump or copy it again") from problem
    elif magic == ZSTD:
        with _decompress_zstd(counted, name) as zstd_output:
            yield zstd_output
    else:
        yield counted


@contextmanager
def _decompress_zstd(stream: IO[bytes], name: str) -> Iterator[IO[bytes]]:
    if shutil.which("zstd") is None:
        raise InputError(f"{name} is compressed with zstd, which is not installed", "apt-get install zstd")
    with subprocess.Popen(
        ["zstd", "--decompress", "--stdout", "--quiet"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as process:
        assert process.stdin is not None and process.stdout is not None and process.stderr is not None
        feeder = threading.Thread(target=_feed, args=(stream, process.stdin), daemon=True)
        feeder.start()
        try:
            yield process.stdout
        except BaseException:
            process.kill()
            raise
        problem = process.stderr.read().decode(errors="replace").strip()
        if process.wait() != 0:
            raise InputError(f"{name} is corrupt: {problem}", "dump or copy it again")


def _feed(source: IO[bytes], target: IO[bytes]) -> None:
    # The reader may have closed the pipe early.
    with suppress(BrokenPipeError, ValueError):
        shutil.copyfileobj(source, target, 1024 * 1024)
    with suppress(BrokenPipeError, ValueError):
        target.close()


def without_definers(lines: Iterable[bytes]) -> Iterator[bytes]:
    """Remove DEFINER clauses, so that views, triggers and routines belong to the account that loads the dump.

    The target lacks the source's accounts, and naming another definer needs privileges that applications do not have.
    """
    for line in lines:
        yield _DEFINER_CLAUSE.sub(rb"\1", line, count=1)


class DefinerFilter:
    """A sink that applies :func:`without_definers` to arbitrary blocks and writes the result to ``target``."""

    def __init__(self, target: Sink) -> None:
        self._target = target
        self._rest = b""

    def write(self, block: bytes) -> int:
        """Buffer a block and write out its complete lines."""
        *lines, self._rest = (self._rest + block).split(b"\n")
        for line in without_definers(lines):
            self._target.write(line + b"\n")
        return len(block)

    def finish(self) -> None:
        """Write out the last, unterminated line."""
        self._target.write(b"".join(without_definers([self._rest])))
