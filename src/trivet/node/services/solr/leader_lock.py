# SPDX-License-Identifier: GPL-3.0-or-later
"""Leader election for Solr: the node that created the highest-numbered lock file leads while it sends heartbeats.

GlusterFS locks are not used: a partitioned node loses them without noticing, and keeps writing when it reconnects.
Exclusive file creation is safe, because it succeeds on only one node and needs a majority of the bricks.
"""

from __future__ import annotations

import contextlib
import os
import threading
import time
from pathlib import Path

HEARTBEAT_SECONDS = 2.0
FENCE_SECONDS = 20.0
"""The server is killed after this long without a heartbeat. Longer than a failed node stalls the volume."""
TAKEOVER_SECONDS = 30.0
"""Another node takes over after this long without a heartbeat."""
LOCK_FILES_TO_KEEP = 20
FREE = "-"


def _latest_number(directory: Path) -> int:
    return max((int(path.name) for path in directory.iterdir() if path.name.isdecimal()), default=0)


class LeaderLock:
    """A held leader lock. Heartbeats run in a thread, because the volume may hang.

    Raises:
        FileExistsError: another node acquired the lock first.
    """

    def __init__(self, directory: Path, number: int, node: str) -> None:
        self._directory, self._number, self._node = directory, number, node
        self._last_heartbeat = time.monotonic()
        self._lost = False
        self._released = threading.Event()
        # Keep the file open, so that a remount of the volume invalidates it along with the server's files.
        self._file = os.open(directory / str(number), os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644)
        self._send_heartbeat(node)
        self._thread = threading.Thread(target=self._heartbeat_loop, daemon=True)
        self._thread.start()

    @property
    def is_held(self) -> bool:
        """Whether no other node can have taken over. Once false, it stays false. Never blocks."""
        self._lost = self._lost or time.monotonic() - self._last_heartbeat > FENCE_SECONDS
        return not self._lost

    def _send_heartbeat(self, holder: str) -> None:
        started = time.monotonic()
        try:
            os.pwrite(self._file, f"{holder} {time.time_ns()}".ljust(300).encode(), 0)
            os.fsync(self._file)
            if _latest_number(self._directory) != self._number:
                self._lost = True
        except OSError:
            self._lost = True
        if self.is_held:
            self._last_heartbeat = started

    def _heartbeat_loop(self) -> None:
        while not self._released.wait(HEARTBEAT_SECONDS):
            if self.is_held:
                self._send_heartbeat(self._node)
        self._send_heartbeat(FREE)
        # Closing fails if the volume was remounted.
        with contextlib.suppress(OSError):
            os.close(self._file)

    def release(self) -> None:
        """Release the lock so that another node can take over immediately. The server must have exited."""
        self._released.set()
        self._thread.join(FENCE_SECONDS)


class LockCandidate:
    """Acquires the leader lock. Uses only the local clock."""

    def __init__(self, directory: Path, node: str) -> None:
        self._directory, self._node = directory, node
        self._seen: tuple[int, str] | None = None
        self._since = 0.0

    def take(self) -> LeaderLock | None:
        """Acquire the lock if it is free, expired, or was held by this node before a crash. Otherwise return None.

        Raises:
            OSError: the volume is not responding.
        """
        number = _latest_number(self._directory)
        content = (self._directory / str(number)).read_text(encoding="utf-8") if number else FREE
        if (number, content) != self._seen:
            self._seen, self._since = (number, content), time.monotonic()
        if content.partition(" ")[0] not in (FREE, self._node) and time.monotonic() - self._since < TAKEOVER_SECONDS:
            return None
        (self._directory / str(number - LOCK_FILES_TO_KEEP)).unlink(missing_ok=True)
        try:
            return LeaderLock(self._directory, number + 1, self._node)
        except FileExistsError:
            return None
