# SPDX-License-Identifier: GPL-3.0-or-later
"""Locks that end with the process that holds them, however it ends."""

from __future__ import annotations

import fcntl
import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

POLL_SECONDS = 0.2


@contextmanager
def locked(file: Path, waiting: Callable[[], None] = lambda: None) -> Iterator[None]:
    """Hold a lock.

    Args:
        file: That stands for it; made when missing, and never removed.
        waiting: Is called once when another process holds it, before it is waited for.
    """
    descriptor = _opened(file)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            waiting()
            fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


def taken(file: Path) -> int | None:
    """A descriptor that holds the lock until it is closed; None when another holds it."""
    descriptor = _opened(file)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(descriptor)
        return None
    return descriptor


def taken_folder(folder: Path) -> int:
    """A descriptor that holds the lock of a folder until it is closed.

    Raises:
        BlockingIOError: Another process holds it.
    """
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        os.close(descriptor)
        raise
    return descriptor


@contextmanager
def in_turn(file: Path, waiting: Callable[[], object]) -> Iterator[None]:
    """Be the only one, in the order in which processes and threads came. No file stays behind.

    Each has a number, whose file is locked as long as it waits or is at it. The lowest number that lives has the turn.

    Args:
        file: That stands for what only one may do; the numbers follow its name.
        waiting: Is called again and again until the turn has come; what it raises ends the waiting.
    """
    number, own = _number(file)
    try:
        while any(_lives(other) for other in _numbers(file) if other < number):
            waiting()
            time.sleep(POLL_SECONDS)
        yield
    finally:
        number.unlink(missing_ok=True)
        os.close(own)


def _numbers(file: Path) -> list[Path]:
    return sorted(file.parent.glob(f"{file.name}.[0-9]*"))


def _number(file: Path) -> tuple[Path, int]:
    """The file of the next number, and the descriptor that keeps it locked."""
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    folder = os.open(file.parent, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        # Numbers are given one after the other, and nobody sees a file before it is locked.
        fcntl.flock(folder, fcntl.LOCK_EX)
        last = 0
        for known in _numbers(file):
            if _lives(known):
                last = int(known.suffix[1:])
            else:
                known.unlink(missing_ok=True)
        number = file.with_name(f"{file.name}.{last + 1:09}")
        staged = file.with_name(f".{number.name}")
        own = _opened(staged)
        fcntl.flock(own, fcntl.LOCK_EX)
        staged.rename(number)
        return number, own
    finally:
        os.close(folder)


def _lives(number: Path) -> bool:
    """Whether a process has a number: one that was killed leaves its file, and no lock."""
    with suppress(FileNotFoundError):
        descriptor = os.open(number, os.O_RDONLY | os.O_CLOEXEC)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        finally:
            os.close(descriptor)
    return False


def _opened(file: Path) -> int:
    file.parent.mkdir(parents=True, exist_ok=True)
    return os.open(file, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
