# SPDX-License-Identifier: GPL-3.0-or-later
"""Validate and expand the platform's cron expressions: five fields, with ``0/5``, day and month names, and ``H``."""

from __future__ import annotations

import calendar
import re
import zlib

FIELDS = (("minute", 0, 59), ("hour", 0, 23), ("day of the month", 1, 31), ("month", 1, 12), ("day of the week", 0, 7))
MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
DAYS = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
SHORTCUTS = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
"""The crontab(5) shortcuts. The platform rejects them, so the error suggests the equivalent."""
LEAP_YEAR = 2000
_HASH_RANGE = re.compile(r"h\((\d+)-(\d+)\)")
_PART = re.compile(r"^(?P<first>\*|h(?:\(\d+-\d+\))?|\w+)(?:-(?P<last>\w+))?(?:/(?P<step>\d+))?$")


def find_error(spec: str) -> str | None:
    """Return an error message for an invalid cron expression, or None if it is valid."""
    parts = spec.split()
    if spec.startswith("@"):
        equivalent = SHORTCUTS.get(spec.strip().lower())
        return f"`{spec}` is not supported in a cron expression" + (f"; write `{equivalent}`" if equivalent else "")
    if len(parts) != len(FIELDS):
        count = {4: "four", 6: "six", 7: "seven"}.get(len(parts), str(len(parts)))
        return f"a cron expression must have five fields, not {count}; the shortest interval is one minute"
    for text, (name, low, high) in zip(parts, FIELDS, strict=True):
        for part in text.split(","):
            if not _is_valid_part(part.lower(), low, high):
                return f"`{part}` is not a valid {name}; use a value from {low} to {high}, or a list, range or step"
    return None


def find_warning(spec: str) -> str | None:
    """Return a warning if a valid expression would not run as written, otherwise None."""
    for text, (name, low, high) in zip(spec.lower().split(), FIELDS, strict=True):
        for first in (part.partition("/")[0] for part in text.split(",")):
            bounds = _HASH_RANGE.fullmatch(first)
            valid = low <= int(bounds[1]) <= int(bounds[2]) <= high if bounds else first == "h"
            if first.startswith("h") and not valid:
                return f"`{first}` is not a valid {name}; write `H`, or a range within `H({low}-{high})`"
    # `H` may be any day or month.
    _, _, days, months, _ = expand(re.sub(r"h(\(.*?\))?(/\d+)?(?=[\s,])", "*", spec.lower()), "")
    if not matches_either_day(spec) and days[0] > max(calendar.monthrange(LEAP_YEAR, month)[1] for month in months):
        return f"never runs: none of its months has a day {days[0]}"
    return None


def _is_valid_part(part: str, low: int, high: int) -> bool:
    match = _PART.match(part)
    if match is None or int(match["step"] or 1) == 0:
        return False
    if match["first"].startswith(("*", "h")):
        return match["last"] is None
    ends = [_number(word, low, high) for word in (match["first"], match["last"]) if word]
    return all(low <= end <= high for end in ends) and ends == sorted(ends)


def expand(spec: str, seed: str) -> tuple[tuple[int, ...], ...]:
    """Return the minutes, hours, days of the month, months and weekdays (0 is Sunday) of a valid expression.

    ``H`` is derived from a hash of ``seed``, so it is stable for one cron and spread out across crons.
    """
    fields = [_expand_field(text, low, high, seed) for text, (_, low, high) in zip(spec.split(), FIELDS, strict=True)]
    # Both 0 and 7 mean Sunday.
    fields[-1] = {number % 7 for number in fields[-1]}
    return tuple(tuple(sorted(numbers)) for numbers in fields)


def matches_either_day(spec: str) -> bool:
    """Return whether both day fields are restricted, in which case a day need only match one (crontab(5))."""
    parts = spec.split()
    return not parts[2].startswith("*") and not parts[4].startswith("*")


def _expand_field(text: str, low: int, high: int, seed: str) -> set[int]:
    numbers: set[int] = set()
    for part in text.lower().split(","):
        match = _PART.match(part)
        assert match is not None, f"{part} was checked"
        if match["first"].startswith("h"):
            numbers |= _expand_hash(match["first"], match["step"], low, 6 if high == 7 else high, seed)
        else:
            numbers |= _expand_range(match, low, high)
    return numbers


def _expand_hash(first: str, step: str | None, low: int, high: int, seed: str) -> set[int]:
    """Expand ``H``, ``H(2-9)`` or ``H/5``."""
    bounds = _HASH_RANGE.fullmatch(first)
    start, end = (int(bounds[1]), int(bounds[2])) if bounds else (low, high)
    span = end - start + 1 or 1
    chosen = start + zlib.crc32(seed.encode()) % (min(int(step), span) if step else span)
    return set(range(chosen, end + 1, int(step))) if step else {chosen}


def _expand_range(match: re.Match[str], low: int, high: int) -> set[int]:
    first, last = match["first"], match["last"]
    start = low if first == "*" else _number(first, low, high)
    # `0/5` starts at 0 and continues to the maximum, like `*/5`.
    end = high if first == "*" or (match["step"] and last is None) else start
    return set(range(start, (_number(last, low, high) if last else end) + 1, int(match["step"] or 1)))


def _number(word: str, low: int, high: int) -> int:
    """Return the value of a number or name in the field with these bounds; -1 for any other word."""
    names: tuple[str, ...] = MONTHS if high == 12 else DAYS if high == 7 else ()
    return low + names.index(word) if word in names else int(word) if word.isdecimal() else -1
