# SPDX-License-Identifier: GPL-3.0-or-later
"""Cron schedule evaluation."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

HOURS = 24
MAX_SKIPPED_MINUTES = 180
"""A larger jump is a clock correction, not a daylight saving change (cron(8))."""


@dataclass(frozen=True)
class Cron:
    """A scheduled command that runs on one node.

    Attributes:
        times: Matching minutes, hours, days of the month, months and days of the week (0 is Sunday).
        any_day: A day needs to match only one of the two day fields (crontab(5)).
        timeout_seconds: Maximum run time.
        shutdown_seconds: Time between SIGTERM and SIGKILL.
        timezone: Time zone of the schedule; empty for the node's.
    """

    name: str
    command: str
    times: tuple[tuple[int, ...], ...]
    any_day: bool
    timeout_seconds: int
    shutdown_seconds: int
    timezone: str = ""

    def due(self, minute: int) -> bool:
        """Return whether the cron is due in a given minute since the epoch.

        Daylight saving changes follow cron(8). A run in the skipped interval starts right after it, and a single run in
        the repeated interval starts only the first time. Hourly crons follow the wall clock.
        """
        local_time = self._local_time(minute)
        hourly = len(self.times[1]) == HOURS
        if self._matches(local_time):
            return hourly or len(self.times[0]) > 1 or not local_time.fold
        return not hourly and any(map(self._matches, self._skipped(minute, local_time)))

    def _local_time(self, minute: int) -> datetime:
        return datetime.fromtimestamp(minute * 60, ZoneInfo(self.timezone) if self.timezone else None)

    def _skipped(self, minute: int, local_time: datetime) -> Iterator[datetime]:
        before = self._local_time(minute - 1).replace(tzinfo=None)
        skipped = (local_time.replace(tzinfo=None) - before) // timedelta(minutes=1)
        if 1 < skipped <= MAX_SKIPPED_MINUTES:
            yield from (before + timedelta(minutes=number) for number in range(1, skipped))

    def _matches(self, local_time: datetime) -> bool:
        minutes, hours, days, months, weekdays = self.times
        if local_time.minute not in minutes or local_time.hour not in hours or local_time.month not in months:
            return False
        day, weekday = local_time.day in days, local_time.isoweekday() % 7 in weekdays
        return day or weekday if self.any_day else day and weekday
