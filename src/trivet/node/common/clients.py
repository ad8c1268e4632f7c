# SPDX-License-Identifier: GPL-3.0-or-later
"""Track and close the client connections of a service that is moving off its node.

A web request ends by itself. A cron job or queue consumer keeps its connection for hours, but reconnects if the server
closes it between two commands. Such a connection is closed while it is *free*: idle, with no transaction and no lock.
A *singleton* holds a lock for its whole life to exclude other instances. Its process can be stopped instead, if
something restarts it. Any other connection would be interrupted, so the operator must decide.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass

LONG_LIVED_SECONDS = 10.0
"""A connection older than this is long-lived, and does not belong to a web request."""


@dataclass(frozen=True, kw_only=True)
class ClientConnection:
    """A client connection at one poll.

    Attributes:
        number: The server's connection id. Later connections have larger ids.
        free: Whether the server can close it now without losing work.
        singleton: Whether it holds nothing but the lock that excludes other instances.
        words: A description for the operator.
        age: A lower bound for its age in seconds.
    """

    number: int
    free: bool
    words: str
    singleton: bool = False
    age: float = 0.0


ListConnections = Callable[[], Sequence[ClientConnection]]


class ConnectionTracker:
    """Tracks the connections that existed at the first poll. Later ones are ignored."""

    def __init__(self, first: Iterable[ClientConnection], now: float) -> None:
        self._present = {item.number: item for item in first}
        self._since = {item.number: now - item.age for item in self._present.values()}
        self._freed: set[int] = set()
        self._singletons: set[int] = set()
        self._record(now)

    def update(self, connections: Iterable[ClientConnection], now: float) -> None:
        self._present = {item.number: item for item in connections if item.number in self._present}
        self._record(now)

    @property
    def is_done(self) -> bool:
        """Whether every connection has ended, or is long-lived and can be closed safely."""
        return all(number in self._freed | self._singletons and self._is_long_lived(number) for number in self._present)

    @property
    def open_connections(self) -> tuple[ClientConnection, ...]:
        return tuple(self._present.values())

    @property
    def unsafe_connections(self) -> tuple[ClientConnection, ...]:
        """The connections that were never free or a singleton. A switchover would interrupt them."""
        return tuple(item for number, item in self._present.items() if number not in self._freed | self._singletons)

    @property
    def singletons(self) -> tuple[ClientConnection, ...]:
        """The connections that were a singleton at some poll, and never free."""
        return tuple(item for number, item in self._present.items() if number in self._singletons - self._freed)

    def _record(self, now: float) -> None:
        self._freed |= {item.number for item in self._present.values() if item.free}
        self._singletons |= {item.number for item in self._present.values() if item.singleton}
        self._now = now

    def _is_long_lived(self, number: int) -> bool:
        return self._now - self._since[number] >= LONG_LIVED_SECONDS


def watch(list_connections: ListConnections, seconds: float, poll: float) -> ConnectionTracker:
    """Poll until every initial connection has ended or can be closed safely, for at most ``seconds``."""
    started = time.monotonic()
    tracker = ConnectionTracker(list_connections(), started)
    while not tracker.is_done and time.monotonic() - started < seconds:
        time.sleep(poll)
        tracker.update(list_connections(), time.monotonic())
    return tracker


def summarize_connections(tracker: ConnectionTracker) -> dict[str, object]:
    """Build the agent's response from a tracker.

    Returns:
        ``staying``: the number of open connections. ``newest``: their largest id, or 0. ``present``: their
        descriptions. ``kept``: those that a switchover would interrupt. ``singletons``: the singletons.
    """
    numbers = [item.number for item in tracker.open_connections]
    return {
        "staying": len(numbers),
        "newest": max(numbers, default=0),
        "present": [item.words for item in tracker.open_connections],
        "kept": [item.words for item in tracker.unsafe_connections],
        "singletons": [item.words for item in tracker.singletons],
    }


def close(
    list_connections: ListConnections,
    close_free: Callable[[Collection[int]], None],
    newest: int,
    seconds: float,
    poll: float,
) -> dict[str, object]:
    """Close each connection with an id up to ``newest`` as soon as it is free, for at most ``seconds``.

    Args:
        close_free: Closes the given connections on the server, skipping any that is no longer free.

    Returns:
        ``closed``: the number of connections that ended. ``left``: descriptions of the remaining ones.
    """
    deadline = time.monotonic() + seconds
    remaining = {item.number: item for item in list_connections() if item.number <= newest}
    initial_count = len(remaining)
    while remaining:
        if free := [item.number for item in remaining.values() if item.free]:
            close_free(free)
        if time.monotonic() >= deadline:
            break
        time.sleep(poll)
        remaining = {item.number: item for item in list_connections() if item.number <= newest}
    return {"closed": initial_count - len(remaining), "left": [item.words for item in remaining.values()]}
