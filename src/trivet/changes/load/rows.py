# SPDX-License-Identifier: GPL-3.0-or-later
"""Count the rows of ``INSERT … VALUES`` without tokenizing the values, which make up nearly all of a dump."""

from __future__ import annotations

import re
from array import array
from itertools import accumulate
from operator import countOf

MAX_HEAD_BYTES = 300_000
"""Enough for InnoDB's 1,017 columns with the longest names."""

_START = re.compile(rb"(?i)(?:INSERT|REPLACE)\b")
_VALUES = re.compile(rb"(?i)VALUES?\s*(?=\()")
_DEPTH_CHANGES = bytes.maketrans(b"()", b"\x01\xff")
_NOT_PARENTHESES = bytes(set(range(256)) - set(b"()"))


def head_length(text: bytes) -> int:
    """Return the probable offset of the first row, or 0 for another kind of statement."""
    match = _VALUES.search(text, 0, MAX_HEAD_BYTES) if _START.match(text) else None
    return match.end() if match else 0


def count_rows(values: bytes, backslash_escapes: bool) -> int | None:
    """Return the number of rows after ``VALUES``, or None if there is a subquery, comment or clause."""
    if backslash_escapes:
        values = values.replace(b"\\\\", b"").replace(b"\\'", b"")
    outside_strings = b"".join(values.split(b"'")[::2])
    if any(mark in outside_strings for mark in (b'"', b"`", b"#", b"--", b"/*")):
        return None
    if any(word in outside_strings.upper() for word in (b"DUPLICATE", b"SELECT", b"RETURNING")):
        return None
    return countOf(accumulate(array("b", outside_strings.translate(_DEPTH_CHANGES, _NOT_PARENTHESES))), 0)
