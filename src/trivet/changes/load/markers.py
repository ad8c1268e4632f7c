# SPDX-License-Identifier: GPL-3.0-or-later
"""The first and last lines that dump programs write. A dump with only the first is truncated. Pure."""

from __future__ import annotations

import re

_FORMATS = tuple(
    (re.compile(start), re.compile(end))
    for start, end in (
        # mysqldump and mariadb-dump. phpMyAdmin, Sequel Ace, TablePlus and HeidiSQL write the same SET statements.
        (
            rb"-- (?:MySQL|MariaDB) dump |/\*!40101 SET @OLD_CHARACTER_SET_CLIENT",
            rb"-- Dump completed|/\*!40101 SET \w+ ?= ?(?:IFNULL\()?@OLD_",
        ),
        (rb"-- Adminer \S+ (?:MySQL|MariaDB)", rb"-- \d{4}-\d\d-\d\d \d\d:\d\d:\d\d"),
        (rb"/\*\s*Navicat Premium", rb"SET FOREIGN_KEY_CHECKS = 1"),
    )
)
_SOURCE = re.compile(
    rb"(?m)^(?:-- Host: .* Database|-- Database|# Database| Source Schema +| ?Source Database +): `?([^`\s]+)`?\s*$"
)
LONGEST = 2000


class Markers:
    """Follows the comments and ``SET`` statements of a dump.

    Attributes:
        is_recognized: Whether a known program has written the dump, so that a truncation shows.
    """

    def __init__(self) -> None:
        self.is_recognized = False
        self._end: re.Pattern[bytes] | None = None

    @property
    def is_open(self) -> bool:
        """Whether the last lines are still missing."""
        return self._end is not None

    def see(self, text: bytes) -> None:
        """Take the next comment or statement."""
        if self._end is not None:
            self._end = None if self._end.match(text) else self._end
        elif ends := [end for start, end in _FORMATS if start.match(text)]:
            self.is_recognized, self._end = True, ends[0]


def source_database(comment: bytes) -> str | None:
    """The dumped database, if a comment of the header names it."""
    match = _SOURCE.search(comment[:LONGEST])
    return match[1].decode(errors="replace") if match else None
