# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse MariaDB's slow log into statements with their values masked."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

MAX_TEXT_LENGTH = 2000
SYSTEM_USERS = ("root", "mysql")
"""Ignored users. Their backups, restores and state transfers are always slow."""
_HEADER = re.compile(
    r"^# User@Host: (?P<user>[^\[\n]{0,128})\[.*\n(?P<notes>(?:#.*\n){1,400}?)(?:use .*;\n)?"
    r"SET (?:\w+=\d+,){0,2}timestamp=(?P<began>\d{1,12})(?:\.\d+)?;\n",
    re.MULTILINE,
)
# Avoid possessive quantifiers: Debian 12's Python matches them incorrectly.
_TOKEN = re.compile(
    r"""(?P<end>;\n(?=\#[ ](?:Time|User@Host):[ ]|\S*(?:mariadbd|mysqld),[ ]Version:|\Z))
    |(?P<value>(?:[xXbBnN]|_[a-z0-9]{3,8})?'[^'\\]*(?:(?:\\.|'')[^'\\]*)*(?:'|\\?\Z)
        |"[^"\\]*(?:(?:\\.|"")[^"\\]*)*(?:"|\\?\Z)
        |(?:\d|\.\d)[\w.]*)
    |(?P<word>`[^`\n]{0,256}`|[^\W\d][\w$]*)
    |(?P<blank>\s+|/\*.*?(?:\*/|\Z)|(?:\#|--[ ])[^\n]*?(?=;?\n|\Z))
    |.""",
    re.VERBOSE | re.DOTALL,
)
_LIST = re.compile(r"\?(?: ?, ?\?)+")
_ROWS = re.compile(r"(\([^()]*\))(?: ?, ?\([^()]*\))+")


@dataclass(frozen=True, slots=True)
class Statement:
    text: str
    began: float
    seconds: float
    rows_examined: int
    full_scan: bool


def parse_statements(log: str) -> Iterator[Statement]:
    """Yield the statements in a chunk of the log. Header-like text inside a value is treated as part of the value."""
    position = 0
    while header := _HEADER.search(log, position):
        text, position = _mask_values(log, header.end())
        statistics = re.search(r"Query_time: (\d{1,9}\.\d+) .*Rows_examined: (\d{1,18})", header["notes"])
        if statistics and text and header["user"] not in SYSTEM_USERS:
            scan = "Full_scan: Yes" in header["notes"] or "Full_join: Yes" in header["notes"]
            yield Statement(text, float(header["began"]), float(statistics[1]), int(statistics[2]), scan)


def _mask_values(log: str, position: int) -> tuple[str, int]:
    """Return the statement at ``position``, without comments and with ``?`` for each value, and its end position."""
    parts: list[str] = []
    for token in _TOKEN.finditer(log, position):
        position = token.end()
        if token.lastgroup == "end":
            break
        if token.lastgroup != "blank":
            parts.append("?" if token.lastgroup == "value" else token[0])
        elif parts and parts[-1] != " ":
            parts.append(" ")
    return _ROWS.sub(r"\1", _LIST.sub("?", "".join(parts))).strip()[:MAX_TEXT_LENGTH], position
