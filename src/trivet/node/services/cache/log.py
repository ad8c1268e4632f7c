# SPDX-License-Identifier: GPL-3.0-or-later
"""A relay's log of recent purges, from which other relays catch up."""

from __future__ import annotations

from collections import deque
from itertools import islice
from typing import NamedTuple

MAX_BYTES = 2 * 1024 * 1024
ENTRY_BYTES = 64
"""Size counted for each entry in addition to its keys."""


class Purge(NamedTuple):
    """One purge.

    Attributes:
        keys: Space-separated cache keys.
        hops: Number of relays that have forwarded it.
    """

    name: str
    keys: str
    hops: int = 0


class PurgeLog:
    """Purges in order of arrival, numbered from 1. The oldest are evicted."""

    def __init__(self, max_bytes: int = MAX_BYTES) -> None:
        self.last = 0
        self._free_bytes = max_bytes
        self._entries: deque[tuple[float, Purge]] = deque()
        self._names: set[str] = set()

    def add(self, purge: Purge, now: float) -> bool:
        """Record a purge and return whether it is new.

        A purge received through a third node is not logged: two logs that had evicted it would exchange it forever.
        """
        if purge.name in self._names:
            return False
        if purge.hops < 2:
            self.last += 1
            self._entries.append((now, purge))
            self._names.add(purge.name)
            self._free_bytes -= len(purge.keys) + ENTRY_BYTES
        while self._free_bytes < 0:
            _, oldest = self._entries.popleft()
            self._names.remove(oldest.name)
            self._free_bytes += len(oldest.keys) + ENTRY_BYTES
        return True

    def after(self, number: int) -> list[Purge] | None:
        """Return the purges after ``number``, newest first, or None if some have been evicted."""
        if not 0 <= self.last - number <= len(self._entries):
            return None
        return [purge for _, purge in islice(reversed(self._entries), self.last - number)]

    def since(self, timestamp: float) -> list[Purge]:
        return [purge for received_at, purge in self._entries if received_at > timestamp]
