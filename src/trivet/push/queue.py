# SPDX-License-Identifier: GPL-3.0-or-later
"""Queue pushes, so that each environment runs one push at a time, and none during another change."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from trivet.containers.locks import in_turn
from trivet.errors import LeaseHeld
from trivet.push.activity import DONE, RUNNING, Record, activities

POLL_SECONDS = 0.5
NAMED_SECONDS = 5.0
"""How often to look up which activity is ahead in the queue."""
Say = Callable[[str], None]


class Queue:
    """Make a push wait for other changes. LeaseHeld is raised once all waits together exceed ``seconds``."""

    def __init__(self, directory: Path, environment: str, seconds: float, say: Say) -> None:
        self._directory = directory
        self._environment = environment
        self._say = say
        self._seconds = seconds
        self._deadline = time.monotonic() + seconds
        self._told = ""
        self._before = ""
        self._next_look = 0.0

    @contextmanager
    def turn(self, own: str) -> Iterator[None]:
        """Hold the environment's push lock, which is granted in order of arrival."""
        with in_turn(self._directory / f"{self._environment}.turn", lambda: self._wait_for_another(own)):
            yield

    def until(self, holder: Callable[[], str | None]) -> None:
        """Wait until ``holder``, which describes the blocking change, returns None."""
        while (blocker := holder()) is not None:
            self._tell(blocker)
            time.sleep(POLL_SECONDS)

    def _wait_for_another(self, own: str) -> None:
        """Report the activity that is ahead. The lookup reads all activities, so it is rate-limited."""
        if time.monotonic() >= self._next_look:
            self._next_look = time.monotonic() + NAMED_SECONDS
            self._before = self._other(own)
        self._tell(self._before)

    def _tell(self, who: str) -> None:
        if time.monotonic() > self._deadline:
            raise LeaseHeld(f"timed out after {self._seconds:.0f} s waiting for {who}", "push again later")
        if who != self._told:
            self._say(f"Waiting for {who}")
            self._told = who

    def _other(self, own: str) -> str:
        running = [item for item in activities(self._directory, self._environment) if item.state == RUNNING]
        others = sorted((item for item in running if item.id != own), key=lambda item: item.began)
        return others[0].summary if others else f"another push to {self._environment}"


def overtaken(current: Record, others: list[Record]) -> Record | None:
    """Return a push to the same branch that was deployed while ``current`` waited, making it out of date."""
    for other in others:
        if other.id == current.id or not other.new:
            continue
        if other.state != DONE or other.branch != current.branch or other.ended is None:
            continue
        if other.ended >= current.began and other.new != current.old:
            return other
    return None
