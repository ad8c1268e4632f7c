# SPDX-License-Identifier: GPL-3.0-or-later
"""The last purges that a relay knows of, for the relays that have missed them. Pure."""

from __future__ import annotations

from collections import deque
from itertools import islice
from typing import NamedTuple

LARGEST_BYTES = 2 * 1024 * 1024
ENTRY_BYTES = 64
"""What an entry counts for beside its keys."""


class Purge(NamedTuple):
    """One purge.

    Attributes:
        keys: divided by blanks.
        hops: how many relays have passed it on.
    """

    name: str
    keys: str
    hops: int = 0


class Log:
    """Purges in the order in which they came here, numbered from 1. The oldest are forgotten."""

    def __init__(self, largest_bytes: int = LARGEST_BYTES) -> None:
        self.last = 0
        self._room = largest_bytes
        self._entries: deque[tuple[float, Purge]] = deque()
        self._names: set[str] = set()

    def take(self, purge: Purge, now: float) -> bool:
        """Note a purge; whether it is news.

        What came by way of a third node is not passed on: two logs that have forgotten it would swap it for ever.
        """
        if purge.name in self._names:
            return False
        if purge.hops < 2:
            self.last += 1
            self._entries.append((now, purge))
            self._names.add(purge.name)
            self._room -= len(purge.keys) + ENTRY_BYTES
        while self._room < 0:
            _, oldest = self._entries.popleft()
            self._names.remove(oldest.name)
            self._room += len(oldest.keys) + ENTRY_BYTES
        return True

    def after(self, number: int) -> list[Purge] | None:
        """Those that follow a number, the newest first; None when some of them are forgotten."""
        if not 0 <= self.last - number <= len(self._entries):
            return None
        return [purge for _, purge in islice(reversed(self._entries), self.last - number)]

    def since(self, moment: float) -> list[Purge]:
        """Those that came after a moment."""
        return [purge for came, purge in self._entries if came > moment]
