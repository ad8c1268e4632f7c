# SPDX-License-Identifier: GPL-3.0-or-later
"""Queue pushes, so that each environment runs one push at a time, and none during another change."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path

from trivet.containers.locks import fifo_lock
from trivet.errors import LeaseHeld
from trivet.push.activity import DONE, RUNNING, Record, activities

POLL_SECONDS = 0.5
LOOKUP_INTERVAL_SECONDS = 5.0


class Queue:
    """Make a push wait for other changes. LeaseHeld is raised once all waits together exceed ``seconds``."""

    def __init__(self, directory: Path, environment: str, seconds: float, on_line: Callable[[str], None]) -> None:
        self._directory = directory
        self._environment = environment
        self._on_line = on_line
        self._seconds = seconds
        self._deadline = time.monotonic() + seconds
        self._last_reported = ""
        self._blocker = ""
        self._next_lookup = 0.0

    def lock(self, activity_id: str) -> AbstractContextManager[None]:
        """Hold the environment's push lock, which is granted in order of arrival."""
        return fifo_lock(self._directory / f"{self._environment}.turn", lambda: self._wait_for_another(activity_id))

    def wait_for(self, holder: Callable[[], str | None]) -> None:
        """Wait until ``holder``, which describes the blocking change, returns None."""
        while (blocker := holder()) is not None:
            self._report_waiting(blocker)
            time.sleep(POLL_SECONDS)

    def _wait_for_another(self, activity_id: str) -> None:
        """Report the activity that is ahead. The lookup reads all activities, so it is rate-limited."""
        if time.monotonic() >= self._next_lookup:
            self._next_lookup = time.monotonic() + LOOKUP_INTERVAL_SECONDS
            self._blocker = self._describe_blocker(activity_id)
        self._report_waiting(self._blocker)

    def _report_waiting(self, blocker: str) -> None:
        if time.monotonic() > self._deadline:
            raise LeaseHeld(f"timed out after {self._seconds:.0f} s waiting for {blocker}", "push again later")
        if blocker != self._last_reported:
            self._on_line(f"Waiting for {blocker}")
            self._last_reported = blocker

    def _describe_blocker(self, activity_id: str) -> str:
        records = activities(self._directory, self._environment)
        others = [item for item in records if item.state == RUNNING and item.id != activity_id]
        return min(others, key=lambda item: item.began).summary if others else f"another push to {self._environment}"


def find_superseding_push(current: Record, others: list[Record]) -> Record | None:
    """Return a push to the same branch that was deployed while ``current`` waited, making it out of date."""
    for other in others:
        if other.id == current.id or not other.new:
            continue
        if other.state != DONE or other.branch != current.branch or other.ended is None:
            continue
        if other.ended >= current.began and other.new != current.old:
            return other
    return None
