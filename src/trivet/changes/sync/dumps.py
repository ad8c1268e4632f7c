# SPDX-License-Identifier: GPL-3.0-or-later
"""Dumps of a database as they come: plain or compressed, from a file or a pipe, made fit for another account."""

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
"""How compressed files begin (RFC 1952, RFC 8878)."""
PEEK_BYTES = 4
_ACCOUNT = rb"DEFINER *= *`(?:[^`]|``)*`@`(?:[^`]|``)*` *"
_DEFINED = re.compile(
    # As mariadb-dump writes triggers and events, views, and routines.
    rb"^(/\*!\d+ CREATE\*/ /\*!\d+ |/\*!\d+ |CREATE (?:OR REPLACE )?(?:ALGORITHM=\w+ )?)" + _ACCOUNT
)


def is_production(environment: Environment) -> bool:
    """Whether an environment has customers, as far as its names tell."""
    return any(name.lower() in PRODUCTION for name in (environment.branch, environment.name, environment.label))


class _Counted(io.RawIOBase):
    """Tells how many bytes of a stream were read."""

    def __init__(self, stream: IO[bytes], tell: Callable[[int], None]) -> None:
        self._stream = stream
        self._tell = tell
        self._count = 0

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: memoryview) -> int:  # type: ignore[override]
        block = self._stream.read(len(buffer))
        buffer[: len(block)] = block
        self._count += len(block)
        self._tell(self._count)
        return len(block)


@contextmanager
def plain(stream: IO[bytes], tell: Callable[[int], None], name: str = "the dump") -> Iterator[IO[bytes]]:
    """The SQL of a dump, whichever way it is compressed: by gzip, by zstd or not at all.

    Args:
        stream: the dump.
        tell: takes how many bytes of it were read so far.
        name: of its file, for messages.

    Raises:
        InputError: it is compressed by zstd, and this machine has no such program; or it is damaged.
    """
    counted = io.BufferedReader(_Counted(stream, tell), 1024 * 1024)
    begin = counted.peek(PEEK_BYTES)[:PEEK_BYTES]
    if begin.startswith(GZIP):
        with gzip.GzipFile(fileobj=counted) as unpacked:
            try:
                yield unpacked  # type: ignore[misc]
            except (EOFError, gzip.BadGzipFile, zlib.error) as problem:
                raise InputError(f"{name} is damaged: {problem}", "dump or copy it again") from problem
    elif begin == ZSTD:
        with _unpacked_by_zstd(counted, name) as unpacked_too:
            yield unpacked_too
    else:
        yield counted


@contextmanager
def _unpacked_by_zstd(stream: IO[bytes], name: str) -> Iterator[IO[bytes]]:
    if shutil.which("zstd") is None:
        raise InputError(f"{name} is compressed by zstd, which this machine does not have", "apt-get install zstd")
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
            raise InputError(f"{name} is damaged: {problem}", "dump or copy it again")


def _feed(source: IO[bytes], target: IO[bytes]) -> None:
    # Whoever reads the other end may have had enough.
    with suppress(BrokenPipeError, ValueError):
        shutil.copyfileobj(source, target, 1024 * 1024)
    with suppress(BrokenPipeError, ValueError):
        target.close()


def without_definers(lines: Iterable[bytes]) -> Iterator[bytes]:
    """A dump whose views, triggers and routines belong to the account that loads it.

    Another environment has other accounts, and to name one of them needs rights that an application has not.
    """
    for line in lines:
        yield _DEFINED.sub(rb"\1", line, count=1)


class DefinersRemoved:
    """Passes a dump on as :func:`without_definers` does, in whatever pieces it comes.

    Args:
        target: takes it.
    """

    def __init__(self, target: Sink) -> None:
        self._target = target
        self._rest = b""

    def write(self, block: bytes) -> int:
        """Take a piece; whole lines are passed on."""
        *lines, self._rest = (self._rest + block).split(b"\n")
        for line in without_definers(lines):
            self._target.write(line + b"\n")
        return len(block)

    def finish(self) -> None:
        """Pass on what has no end of a line: nothing more comes."""
        self._target.write(b"".join(without_definers([self._rest])))
