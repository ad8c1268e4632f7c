# SPDX-License-Identifier: GPL-3.0-or-later
"""When a cron is due. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

HOURS = 24
MOST_SKIPPED_MINUTES = 180
"""More is no change between summer and winter (cron(8)), but a clock that was set."""


@dataclass(frozen=True)
class Cron:
    """A command that runs at times, on one node.

    Attributes:
        times: minutes, hours, days of the month, months, days of the week (0 is Sunday) at which it is due.
        any_day: a day that fits one of both day fields is enough (crontab(5)).
        timeout_seconds: the longest that it runs.
        shutdown_seconds: from the order to end to being killed.
        timezone: by which it is due; the node's own when empty.
    """

    name: str
    command: str
    times: tuple[tuple[int, ...], ...]
    any_day: bool
    timeout_seconds: int
    shutdown_seconds: int
    timezone: str = ""

    def due(self, minute: int) -> bool:
        """Whether it is due in a minute, counted since the epoch.

        When clocks change it is as with cron(8): what is due in a time that is skipped runs right after it, and what is
        due once in a time that comes twice runs the first time. One of every hour goes by the clock as it is.
        """
        moment = self._clock(minute)
        hourly = len(self.times[1]) == HOURS
        if self._fits(moment):
            return hourly or len(self.times[0]) > 1 or not moment.fold
        return not hourly and any(map(self._fits, self._skipped(minute, moment)))

    def _clock(self, minute: int) -> datetime:
        return datetime.fromtimestamp(minute * 60, ZoneInfo(self.timezone) if self.timezone else None)

    def _skipped(self, minute: int, moment: datetime) -> Iterator[datetime]:
        """What clocks did not show between the minute before and this one."""
        before = self._clock(minute - 1).replace(tzinfo=None)
        skipped = (moment.replace(tzinfo=None) - before) // timedelta(minutes=1)
        if 1 < skipped <= MOST_SKIPPED_MINUTES:
            yield from (before + timedelta(minutes=number) for number in range(1, skipped))

    def _fits(self, moment: datetime) -> bool:
        minutes, hours, days, months, weekdays = self.times
        if moment.minute not in minutes or moment.hour not in hours or moment.month not in months:
            return False
        day, weekday = moment.day in days, moment.isoweekday() % 7 in weekdays
        return day or weekday if self.any_day else day and weekday
