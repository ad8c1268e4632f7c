# SPDX-License-Identifier: GPL-3.0-or-later
"""File locks that are released when the holding process exits, even if it is killed."""

from __future__ import annotations

import fcntl
import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

POLL_SECONDS = 0.2


@contextmanager
def locked(file: Path, on_wait: Callable[[], None] = lambda: None) -> Iterator[None]:
    """Hold an exclusive lock on ``file``, which is created if missing and never removed.

    If another process holds the lock, call ``on_wait`` once and then block.
    """
    descriptor = _open_lock_file(file)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            on_wait()
            fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


def try_lock(file: Path) -> int | None:
    """Lock a file and return the descriptor that holds the lock; None if it is already locked."""
    descriptor = _open_lock_file(file)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(descriptor)
        return None
    return descriptor


def lock_directory(folder: Path) -> int:
    """Lock a directory and return the descriptor that holds the lock; raise BlockingIOError if it is already locked."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(descriptor)
        raise
    return descriptor


@contextmanager
def fifo_lock(file: Path, on_wait: Callable[[], object]) -> Iterator[None]:
    """Hold an exclusive lock that is granted to processes and threads in arrival order. Leaves no files behind.

    Each caller creates a ticket, a locked file named ``<file>.<number>``. The lowest live ticket holds the lock.

    Args:
        on_wait: Called repeatedly while waiting; may raise to give up.
    """
    ticket, descriptor = _take_ticket(file)
    try:
        while any(is_locked(other) for other in _list_tickets(file) if other < ticket):
            on_wait()
            time.sleep(POLL_SECONDS)
        yield
    finally:
        ticket.unlink(missing_ok=True)
        os.close(descriptor)


def _list_tickets(file: Path) -> list[Path]:
    return sorted(file.parent.glob(f"{file.name}.[0-9]*"))


def _take_ticket(file: Path) -> tuple[Path, int]:
    """Create the next ticket; return its file and the descriptor that keeps it locked."""
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    directory = os.open(file.parent, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        # Issue tickets one at a time, and lock each file before it becomes visible.
        fcntl.flock(directory, fcntl.LOCK_EX)
        last = 0
        for existing in _list_tickets(file):
            if is_locked(existing):
                last = int(existing.suffix[1:])
            else:
                existing.unlink(missing_ok=True)
        ticket = file.with_name(f"{file.name}.{last + 1:09}")
        staged = file.with_name(f".{ticket.name}")
        descriptor = _open_lock_file(staged)
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        staged.rename(ticket)
        return ticket, descriptor
    finally:
        os.close(directory)


def is_locked(file: Path) -> bool:
    """Return whether a process holds a file's exclusive lock; a killed process leaves an unlocked file."""
    with suppress(FileNotFoundError):
        descriptor = os.open(file, os.O_RDONLY | os.O_CLOEXEC)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        finally:
            os.close(descriptor)
    return False


def _open_lock_file(file: Path) -> int:
    file.parent.mkdir(parents=True, exist_ok=True)
    return os.open(file, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
