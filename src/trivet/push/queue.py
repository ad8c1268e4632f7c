# SPDX-License-Identifier: GPL-3.0-or-later
"""The turn of a push: one at a time for an environment, and none beside another change of it."""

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
"""After which it is looked again who is at it."""
Say = Callable[[str], None]
"""Takes a line of the log."""


class Queue:
    """What a push waits for, with a limit for all of it together.

    Args:
        environment: that the push is for.
        seconds: the limit, from now on.
    """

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
        """Have no other push of this environment beside one. Who came first is first.

        Args:
            own: id of this activity.

        Raises:
            LeaseHeld: the limit is over.
        """
        with in_turn(self._directory / f"{self._environment}.turn", lambda: self._wait_for_another(own)):
            yield

    def until(self, holder: Callable[[], str | None]) -> None:
        """Wait while somebody else is at it.

        Args:
            holder: who, since when and what for, in words; None when nobody is.

        Raises:
            LeaseHeld: the limit is over.
        """
        while (who := holder()) is not None:
            self._tell(who)
            time.sleep(POLL_SECONDS)

    def _wait_for_another(self, own: str) -> None:
        """Say who is before this one; that is looked up now and then alone, since all activities are read for it."""
        if time.monotonic() >= self._next_look:
            self._next_look = time.monotonic() + NAMED_SECONDS
            self._before = self._other(own)
        self._tell(self._before)

    def _tell(self, who: str) -> None:
        if time.monotonic() > self._deadline:
            raise LeaseHeld(f"waited {self._seconds:.0f} s in vain for {who}", "push again later")
        if who != self._told:
            self._say(f"Waiting for {who}")
            self._told = who

    def _other(self, own: str) -> str:
        running = [item for item in activities(self._directory, self._environment) if item.state == RUNNING]
        others = sorted((item for item in running if item.id != own), key=lambda item: item.began)
        return others[0].summary if others else f"another push to {self._environment}"


def overtaken(own: Record, others: list[Record]) -> Record | None:
    """The push of the same branch that went live while this one waited, so that this one's branch is not where it was.

    Args:
        others: all activities of the environment.
    """
    for other in others:
        if other.id == own.id or not other.new:
            continue
        if other.state != DONE or other.branch != own.branch or other.ended is None:
            continue
        if other.ended >= own.began and other.new != own.old:
            return other
    return None
