# SPDX-License-Identifier: GPL-3.0-or-later
"""Group log lines into entries, and select entries by time and text.

An entry is a line with a timestamp and the lines without one that follow it, such as a stack trace.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import lru_cache
from typing import NamedTuple
from zoneinfo import ZoneInfo

MIB = 2**20
MAX_ENTRY_LINES, MAX_ENTRY_CHARACTERS = 1000, 4 * MIB
"""Beyond these limits, each line is an entry of its own."""
MAX_HISTORY_CHARACTERS = 32 * MIB

_MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
_TIME = (
    r"(?P<date>\d{4}[-/]\d\d[-/]\d\d|\d\d[-/][A-Z][a-z]{2}[-/]\d{4})[T :](?P<clock>\d\d:\d\d:\d\d)"
    r"(?:[.,](?P<fraction>\d{1,9}))?(?P<zone>Z| ?[-+]\d\d:?\d\d| [A-Z][\w/+-]{1,40}(?=\]))?"
)
_IN_TEXT = re.compile(rf'(?:[^\s#]\S{{0,63}} (?:\S{{1,64}} ){{0,2}}?)??(?:\[|(?:time|ts)="?)?{_TIME}', re.ASCII)
"""At most three words come first, as in an access log. A date in a stack frame is not a timestamp."""
_IN_JSON = re.compile(rf'"(?:time|datetime|@?timestamp)": ?"{_TIME}', re.ASCII)


@dataclass(frozen=True, slots=True)
class Query:
    """The lines to read.

    Attributes:
        lines: The number of most recent lines of each log.
        since: Omit entries before these epoch seconds.
        grep: Omit entries that contain none of these literal texts, ignoring case.
    """

    names: Sequence[str]
    lines: int
    since: float | None = None
    grep: Sequence[str] = ()
    follow: bool = False


class Line(NamedTuple):
    """A selected line, with the time of its entry."""

    text: str
    time: float | None
    starts_entry: bool


def timestamp_of(text: str) -> float | None:
    """Return the epoch seconds of a line that starts an entry."""
    match = _IN_JSON.search(text) if text.startswith("{") else _IN_TEXT.match(text)
    if match is None or (seconds := _epoch_seconds(*match.group("date", "clock", "zone"))) is None:
        return None
    return seconds + float(f"0.{match['fraction']}") if match["fraction"] else seconds


@lru_cache(maxsize=256)
def _epoch_seconds(date: str, clock: str, zone: str | None) -> float | None:
    """Without a zone, ``2026-12-01`` is in UTC, like Magento. nginx and PHP-FPM write other forms, in local time."""
    year, month, day = re.split("[-/]", date)
    zone = (zone or "").strip()
    try:
        if month in _MONTHS:
            year, month, day = day, f"{_MONTHS.index(month) + 1:02}", year
        parsed = datetime.fromisoformat(f"{year}-{month}-{day}T{clock}{zone if zone[:1] in '+-' else ''}")
        if parsed.tzinfo is None and (zone or date[4] == "-"):
            parsed = parsed.replace(tzinfo=UTC)
            with suppress(KeyError, ValueError, OSError):
                parsed = parsed if zone in ("", "Z") else parsed.replace(tzinfo=ZoneInfo(zone))
        return parsed.timestamp()
    except (ValueError, OverflowError):
        return None


class Selector:
    """Selects whole entries from consecutive lines. An entry's lines are held back only until one of them matches."""

    def __init__(self, since: float | None, grep: Sequence[str]) -> None:
        self._since, self._texts = since, [text.casefold() for text in grep]
        self._time: float | None = None
        self._held: list[str] = []
        self._lines_left = self._characters_left = 0
        self._is_selected = False

    def select(self, text: str, time: float | None) -> Sequence[Line]:
        """Take the next line and its own timestamp, if any. Return the lines to print now."""
        if time is not None:
            self._time, self._lines_left, self._characters_left = time, MAX_ENTRY_LINES, MAX_ENTRY_CHARACTERS
        if time is not None or self._lines_left <= 0 or self._characters_left <= 0:
            self._held, self._is_selected = [], False
        self._lines_left -= 1
        self._characters_left -= len(text)
        if self._since is not None and self._time is not None and self._time < self._since:
            return ()
        if self._is_selected:
            return (Line(text, self._time, starts_entry=False),)
        self._held.append(text)
        if self._texts and not any(map(text.casefold().__contains__, self._texts)):
            return ()
        self._is_selected = True
        return [Line(held, self._time, starts_entry=number == 0) for number, held in enumerate(self._held)]


class History:
    """Retains the most recent lines that a query selects, in bounded memory."""

    def __init__(self, query: Query) -> None:
        self._query = query
        self._lines: deque[Line] = deque()
        self._characters = 0
        self.is_truncated = False

    def extend(self, lines: Iterable[Line]) -> None:
        for line in lines:
            self._lines.append(line)
            self._characters += len(line.text)
            self.is_truncated |= len(self._lines) > self._query.lines or self._characters > MAX_HISTORY_CHARACTERS
            while len(self._lines) > self._query.lines + MAX_ENTRY_LINES or self._characters > MAX_HISTORY_CHARACTERS:
                self._characters -= len(self._lines.popleft().text)

    def after(self, older: History) -> History:
        """Return the history of an older file, continued with this one."""
        older.extend(self._lines)
        return older

    def lines(self) -> list[Line]:
        """Return the lines, oldest first. With ``grep``, the oldest entry is completed, so that its match shows."""
        lines = list(self._lines)
        start = max(0, len(lines) - self._query.lines)
        while self._query.grep and 0 < start < len(lines) and not lines[start].starts_entry:
            start -= 1
        return lines[start:]
