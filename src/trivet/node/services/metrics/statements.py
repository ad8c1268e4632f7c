# SPDX-License-Identifier: GPL-3.0-or-later
"""MariaDB's slow log as statements without their values. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

LONGEST_TEXT = 2000
OWN_USERS = ("root", "mysql")
"""Backups, restores and state transfers are slow by their nature."""
_HEAD = re.compile(
    r"^# User@Host: (?P<user>[^\[\n]{0,128})\[.*\n(?P<notes>(?:#.*\n){1,400}?)(?:use .*;\n)?"
    r"SET (?:\w+=\d+,){0,2}timestamp=(?P<began>\d{1,12})(?:\.\d+)?;\n",
    re.MULTILINE,
)
# No group is possessive: the Python of Debian 12 matches those wrongly.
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
    """One run of a slow statement."""

    text: str
    began: float
    seconds: float
    rows_examined: int
    full_scan: bool


def statements_in(log: str) -> Iterator[Statement]:
    """Those in a piece of the log. What looks like the head of an entry within a value is part of that value."""
    position = 0
    while head := _HEAD.search(log, position):
        text, position = _masked(log, head.end())
        figures = re.search(r"Query_time: (\d{1,9}\.\d+) .*Rows_examined: (\d{1,18})", head["notes"])
        if figures and text and head["user"] not in OWN_USERS:
            scan = "Full_scan: Yes" in head["notes"] or "Full_join: Yes" in head["notes"]
            yield Statement(text, float(head["began"]), float(figures[1]), int(figures[2]), scan)


def _masked(log: str, position: int) -> tuple[str, int]:
    """The statement that begins there, with ``?`` for each value and without comments; and where it ends."""
    parts: list[str] = []
    for token in _TOKEN.finditer(log, position):
        position = token.end()
        if token.lastgroup == "end":
            break
        if token.lastgroup != "blank":
            parts.append("?" if token.lastgroup == "value" else token[0])
        elif parts and parts[-1] != " ":
            parts.append(" ")
    return _ROWS.sub(r"\1", _LIST.sub("?", "".join(parts))).strip()[:LONGEST_TEXT], position
