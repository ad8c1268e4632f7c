# SPDX-License-Identifier: GPL-3.0-or-later
"""Leader election for Solr: the node that created the highest-numbered lock file leads while it sends heartbeats.

GlusterFS locks are not used: a partitioned node loses them without noticing, and keeps writing when it reconnects.
Exclusive file creation is safe, because it succeeds on only one node and needs a majority of the bricks.
"""

from __future__ import annotations

import os
import threading
import time
from pathlib import Path

BEAT_SECONDS = 2.0
FENCE_SECONDS = 20.0
"""The server is killed after this long without a heartbeat. Longer than a failed node stalls the volume."""
LOST_SECONDS = 30.0
"""Another node takes over after this long without a heartbeat."""
KEPT = 20
FREE = "-"


def _last(folder: Path) -> int:
    return max((int(path.name) for path in folder.iterdir() if path.name.isdecimal()), default=0)


class Turn:
    """A held leader lock. Heartbeats run in a thread, because the volume may hang.

    Raises:
        FileExistsError: another node acquired the lock first.
    """

    def __init__(self, folder: Path, number: int, node: str) -> None:
        self._folder, self._number, self._node = folder, number, node
        self._beaten = time.monotonic()
        self._lost = False
        self._over = threading.Event()
        # Keep the file open, so that a remount of the volume invalidates it along with the server's files.
        self._file = os.open(folder / str(number), os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644)
        self._beat(node)
        self._thread = threading.Thread(target=self._keep, daemon=True)
        self._thread.start()

    @property
    def is_held(self) -> bool:
        """Whether no other node can have taken over. Once false, it stays false. Never blocks."""
        self._lost = self._lost or time.monotonic() - self._beaten > FENCE_SECONDS
        return not self._lost

    def _beat(self, word: str) -> None:
        started = time.monotonic()
        try:
            os.pwrite(self._file, f"{word} {time.time_ns()}".ljust(300).encode(), 0)
            os.fsync(self._file)
            if _last(self._folder) != self._number:
                self._lost = True
        except OSError:
            self._lost = True
        if self.is_held:
            self._beaten = started

    def _keep(self) -> None:
        while not self._over.wait(BEAT_SECONDS):
            if self.is_held:
                self._beat(self._node)
        self._beat(FREE)
        os.close(self._file)

    def release(self) -> None:
        """Release the lock so that another node can take over immediately. The server must have exited."""
        self._over.set()
        self._thread.join(FENCE_SECONDS)


class Queue:
    """Acquires the leader lock. Uses only the local clock."""

    def __init__(self, folder: Path, node: str) -> None:
        self._folder, self._node = folder, node
        self._seen: tuple[int, str] | None = None
        self._since = 0.0

    def take(self) -> Turn | None:
        """Acquire the lock if it is free, expired, or was held by this node before a crash. Otherwise return None.

        Raises:
            OSError: the volume is not responding.
        """
        number = _last(self._folder)
        content = (self._folder / str(number)).read_text(encoding="utf-8") if number else FREE
        if (number, content) != self._seen:
            self._seen, self._since = (number, content), time.monotonic()
        if content.partition(" ")[0] not in (FREE, self._node) and time.monotonic() - self._since < LOST_SECONDS:
            return None
        (self._folder / str(number - KEPT)).unlink(missing_ok=True)
        try:
            return Turn(self._folder, number + 1, self._node)
        except FileExistsError:
            return None
