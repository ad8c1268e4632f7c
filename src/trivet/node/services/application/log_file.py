# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the end of a log file and its rotated copies, and follow it across rotations and deploys."""

from __future__ import annotations

import gzip
import io
import os
import re
import stat
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.services.application.log_entries import (
    MAX_ENTRY_LINES,
    MIB,
    History,
    Line,
    Query,
    Selector,
    timestamp_of,
)

MAX_LINE_BYTES = MIB
"""Longer lines are split."""
FIRST_WINDOW_BYTES = 256 * 1024
DISORDER_SECONDS = 60.0
"""Writers buffer their lines, so a file is only roughly in time order."""
REPLACED_SECONDS = 60.0
"""How long a replaced file is still read, because its writers reopen it later."""
MARK_BYTES = 256
ROTATED = re.compile(r"[.-](\d[\d-]*)(\.gz)?")
"""The suffixes of logrotate, with a number or a date."""


class _Cursor:
    """A position in a file. The bytes before it show whether the file still has the same content."""

    def __init__(self, selector: Selector, offset: int = 0, mark: bytes = b"") -> None:
        self.selector, self.offset, self.mark = selector, offset, mark
        self.first_time: float | None = None

    def is_in(self, stream: io.BufferedIOBase) -> bool:
        """Seek to the position, and return whether the stream has the content that was read up to there."""
        stream.seek(self.offset - len(self.mark))
        return stream.read(len(self.mark)) == self.mark

    def read(self, stream: io.BufferedIOBase, *, is_growing: bool, skip: int = 0) -> Iterator[Line]:
        """Yield the selected lines from the position on.

        Args:
            is_growing: Leave an unfinished last line for the next read.
            skip: Start at the next entry, but after at most this many lines.
        """
        stream.seek(self.offset)
        while data := stream.readline(MAX_LINE_BYTES):
            if is_growing and not data.endswith(b"\n") and len(data) < MAX_LINE_BYTES:
                return
            self.offset += len(data)
            self.mark = (self.mark + data)[-MARK_BYTES:]
            # A writer that does not append leaves a hole after a truncation.
            if not (data := data.lstrip(b"\0")):
                continue
            text = data.removesuffix(b"\n").decode(errors="replace")
            at = timestamp_of(text)
            if self.first_time is None:
                self.first_time = at
                if at is None and (skip := skip - 1) >= 0:
                    continue
            yield from self.selector.select(text, at)


class FileLog:
    """A log file. ``locate`` returns its current path, which a deploy can change, or None."""

    def __init__(self, locate: Callable[[], Path | None], query: Query, on_error: Callable[[str], None]) -> None:
        self._locate, self._query, self._on_error = locate, query, on_error
        self._started = time.time()
        self._handle: int | None = None
        self._cursor = self._new_cursor()
        self._replaced: list[tuple[int, _Cursor, float]] = []

    def history(self) -> History:
        """Read the most recent lines. Only ``since`` reaches into rotated files."""
        history, since = History(self._query), self._query.since
        if (path := self._locate()) is None:
            return history
        with suppress(FileNotFoundError):
            self._handle = open_log(path)
        if self._handle is not None:
            with _buffered(self._handle) as stream:
                recent, self._cursor = self._scan(stream, is_growing=self._query.follow)
            # This also dates a log without timestamps.
            if since is None or os.fstat(self._handle).st_mtime >= since:
                history = recent
        for rotated in _rotated_files(path, since) if since is not None else ():
            if history.is_truncated:
                break
            try:
                with _open_rotated(rotated) as stream:
                    history = history.after(self._scan(stream, is_growing=False)[0])
            except (AgentError, OSError, EOFError, zlib.error) as error:
                self._on_error(f"{rotated.name}: {error}")
        return history

    def _scan(self, stream: io.BufferedIOBase, *, is_growing: bool) -> tuple[History, _Cursor]:
        """Read ever larger parts of the file's end until one is enough, so that the cost follows the result."""
        query, window = self._query, FIRST_WINDOW_BYTES
        size = 0 if isinstance(stream, gzip.GzipFile) else stream.seek(0, os.SEEK_END)
        while True:
            start = size - window if size > 2 * window else 0
            stream.seek(start)
            offset = start + len(stream.readline(MAX_LINE_BYTES)) if start else 0
            history, cursor = History(query), _Cursor(Selector(query.since, query.grep), offset)
            history.extend(cursor.read(stream, is_growing=is_growing, skip=MAX_ENTRY_LINES if start else 0))
            is_covered = (
                query.since is not None
                and cursor.first_time is not None
                and cursor.first_time < query.since - DISORDER_SECONDS
            )
            if not start or history.is_truncated or is_covered or (cursor.mark and not query.lines):
                return history, cursor
            window *= 4

    def new_lines(self) -> Iterator[Line]:
        """Yield the lines that were written since the last call."""
        for handle, cursor, until in list(self._replaced):
            is_expired = time.monotonic() > until
            # On the shared volume, a file that was removed can no longer be read.
            with suppress(OSError), _buffered(handle) as stream:
                yield from cursor.read(stream, is_growing=not is_expired)
            if is_expired:
                self._replaced.remove((handle, cursor, until))
                os.close(handle)
        path, is_replaced = self._locate(), False
        with suppress(FileNotFoundError):
            if path is not None and not self._has_open(path):
                previous, self._handle, is_replaced = self._handle, open_log(path), True
                if previous is not None:
                    yield from self._retire(previous)
        if self._handle is not None:
            with _buffered(self._handle) as stream:
                if not self._cursor.is_in(stream):
                    if path is not None and not is_replaced:
                        yield from self._rest_of_copy(path)
                    self._cursor = self._new_cursor()
                yield from self._cursor.read(stream, is_growing=True)

    def _new_cursor(self, offset: int = 0, mark: bytes = b"") -> _Cursor:
        """A deploy can switch to a file that has old entries, which are not new lines."""
        return _Cursor(Selector(self._started - DISORDER_SECONDS, self._query.grep), offset, mark)

    def _has_open(self, path: Path) -> bool:
        status = path.lstat()
        with suppress(OSError):
            return self._handle is not None and os.path.samestat(status, os.fstat(self._handle))
        return False

    def _retire(self, handle: int) -> Iterator[Line]:
        """Finish a replaced file. The position is retained, in case the new file is a copy or was only remounted."""
        old, self._cursor = self._cursor, self._new_cursor(self._cursor.offset, self._cursor.mark)
        self._replaced.append((handle, old, time.monotonic() + REPLACED_SECONDS))
        with suppress(OSError), _buffered(handle) as stream:
            yield from old.read(stream, is_growing=True)

    def _rest_of_copy(self, path: Path) -> Iterator[Line]:
        """Yield the lines that ``copytruncate`` moved away before they were read."""
        for rotated in _rotated_files(path, self._started - DISORDER_SECONDS)[:1]:
            with suppress(OSError, EOFError, zlib.error), _open_rotated(rotated) as stream:
                if self._cursor.is_in(stream):
                    yield from self._cursor.read(stream, is_growing=False)


def _rotated_files(path: Path, since: float) -> list[Path]:
    """Return the rotated copies that were written since then, newest first."""
    found = []
    with suppress(FileNotFoundError):
        names = {item.name for item in path.parent.iterdir() if item.name.startswith(path.name)}
        for name in names:
            match = ROTATED.fullmatch(name, len(path.name))
            # While a copy is being compressed, both forms exist.
            if match and not (match[2] and name.removesuffix(".gz") in names):
                with suppress(FileNotFoundError):
                    found.append((-path.with_name(name).lstat().st_mtime, len(match[1]), name))
    return [path.with_name(name) for age, _, name in sorted(found) if -age >= since]


def open_log(path: Path, access: int = os.O_RDONLY) -> int:
    """Open only a regular file, and follow no symlink: the agent is root, and the application controls the path."""
    directory = os.open(path.anchor or ".", os.O_PATH)
    try:
        for name in path.parent.parts:
            parent, directory = directory, os.open(name, os.O_PATH | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=directory)
            os.close(parent)
        handle = os.open(path.name, access | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=directory)
    finally:
        os.close(directory)
    if not stat.S_ISREG(os.fstat(handle).st_mode):
        os.close(handle)
        raise AgentError(f"{path} is not a regular file")
    return handle


def _buffered(handle: int) -> io.BufferedReader:
    """Return a stream with an empty buffer. Closing it leaves the file open."""
    return io.BufferedReader(io.FileIO(handle, closefd=False), 128 * 1024)


@contextmanager
def _open_rotated(path: Path) -> Iterator[io.BufferedIOBase]:
    try:
        handle = open_log(path)
    except FileNotFoundError:
        # It was compressed meanwhile.
        handle = open_log(path := path.with_name(f"{path.name}.gz"))
    try:
        with _buffered(handle) as stream:
            yield gzip.GzipFile(fileobj=stream) if path.suffix == ".gz" else stream
    finally:
        os.close(handle)
