# SPDX-License-Identifier: GPL-3.0-or-later
"""Which node may run Solr: the one that made the file with the highest number, for as long as it writes to it.

No lock of GlusterFS decides this: a node that was cut off loses its locks unawares, and writes on when it is back.
Only one node can create a file, and only with a majority of the bricks.
"""

from __future__ import annotations

import os
import threading
import time
from pathlib import Path

BEAT_SECONDS = 2.0
FENCE_SECONDS = 20.0
"""Without a beat for so long the server is killed. Above the time for which a lost node stalls the volume."""
LOST_SECONDS = 30.0
"""Without a beat for so long another node takes over."""
KEPT = 20
FREE = "-"


def _last(folder: Path) -> int:
    return max((int(path.name) for path in folder.iterdir() if path.name.isdecimal()), default=0)


class Turn:
    """The turn of this node. It beats in a thread, since the volume may hang.

    Raises:
        FileExistsError: another node was quicker.
    """

    def __init__(self, folder: Path, number: int, node: str) -> None:
        self._folder, self._number, self._node = folder, number, node
        self._beaten = time.monotonic()
        self._lost = False
        self._over = threading.Event()
        # Kept open: when the volume is mounted anew it fails, as the server's files do.
        self._file = os.open(folder / str(number), os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644)
        self._beat(node)
        self._thread = threading.Thread(target=self._keep, daemon=True)
        self._thread.start()

    @property
    def holds(self) -> bool:
        """Whether no other node can have taken over. Once false it stays so. Never waits."""
        self._lost = self._lost or time.monotonic() - self._beaten > FENCE_SECONDS
        return not self._lost

    def _beat(self, word: str) -> None:
        began = time.monotonic()
        try:
            os.pwrite(self._file, f"{word} {time.time_ns()}".ljust(300).encode(), 0)
            os.fsync(self._file)
            if _last(self._folder) != self._number:
                self._lost = True
        except OSError:
            self._lost = True
        if self.holds:
            self._beaten = began

    def _keep(self) -> None:
        while not self._over.wait(BEAT_SECONDS):
            if self.holds:
                self._beat(self._node)
        self._beat(FREE)
        os.close(self._file)

    def end(self) -> None:
        """Let the next node begin at once. The server must have ended."""
        self._over.set()
        self._thread.join(FENCE_SECONDS)


class Queue:
    """Waits for the turn. Time is measured on this node alone."""

    def __init__(self, folder: Path, node: str) -> None:
        self._folder, self._node = folder, node
        self._seen: tuple[int, str] | None = None
        self._since = 0.0

    def take(self) -> Turn | None:
        """The turn, if it is free, was this node's before a crash, or is of a node that is lost.

        Raises:
            OSError: the volume does not answer.
        """
        number = _last(self._folder)
        said = (self._folder / str(number)).read_text(encoding="utf-8") if number else FREE
        if (number, said) != self._seen:
            self._seen, self._since = (number, said), time.monotonic()
        if said.partition(" ")[0] not in (FREE, self._node) and time.monotonic() - self._since < LOST_SECONDS:
            return None
        (self._folder / str(number - KEPT)).unlink(missing_ok=True)
        try:
            return Turn(self._folder, number + 1, self._node)
        except FileExistsError:
            return None
