# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect truncated dumps by the header and footer lines that dump programs write."""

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
MAX_COMMENT_BYTES = 2000


class Markers:
    """Tracks the header and footer in a dump's comments and ``SET`` statements.

    Attributes:
        is_recognized: Whether the header of a known program was found, so that truncation can be detected.
    """

    def __init__(self) -> None:
        self.is_recognized = False
        self._end: re.Pattern[bytes] | None = None

    @property
    def is_open(self) -> bool:
        """Whether a header was found but its footer is still missing."""
        return self._end is not None

    def see(self, text: bytes) -> None:
        """Process the next comment or statement."""
        if self._end is not None:
            self._end = None if self._end.match(text) else self._end
        elif ends := [end for start, end in _FORMATS if start.match(text)]:
            self.is_recognized, self._end = True, ends[0]


def source_database(comment: bytes) -> str | None:
    """Return the dumped database's name if this header comment contains it."""
    match = _SOURCE.search(comment[:MAX_COMMENT_BYTES])
    return match[1].decode(errors="replace") if match else None
