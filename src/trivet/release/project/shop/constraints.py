# SPDX-License-Identifier: GPL-3.0-or-later
"""Evaluate Composer version constraints (getcomposer.org, "Versions and constraints") against a PHP version."""

from __future__ import annotations

import operator
import re
from collections.abc import Callable, Mapping

Version = tuple[int, ...]

CURRENT_PATCH = 99
"""Represents the latest patch release, which is what package repositories supply."""
COMPARISONS: Mapping[str, Callable[[Version, Version], bool]] = {
    ">=": operator.ge,
    ">": operator.gt,
    "<=": operator.le,
    "<": operator.lt,
    "!=": operator.ne,
    "<>": operator.ne,
}
NUMBER = r"v?(\d{1,9}(?:\.\d{1,9}){0,3})"
TERM = re.compile(rf"(>=|<=|<>|!=|==|[<>=~^])?{NUMBER}((?:\.[*xX])*)(?:[-+@].*)?")
RANGE = re.compile(rf"{NUMBER} - {NUMBER}")


def allows(constraint: str, php: str) -> bool:
    """Return whether a constraint allows the latest patch release of a PHP version such as ``8.3``.

    A constraint that cannot be parsed allows every version: Composer reports it.
    """
    version = _padded((*_numbers(php), CURRENT_PATCH))
    alternatives = re.split(r"\|\|?", " ".join(constraint.split()))
    return any(_matches_all(alternative.strip(), version) for alternative in alternatives)


def _matches_all(alternative: str, version: Version) -> bool:
    if bounds := RANGE.fullmatch(alternative):
        upper = _numbers(bounds[2])
        return version >= _padded(_numbers(bounds[1])) and version[: len(upper)] <= upper
    terms = re.split(r"[ ,]+", re.sub(r"(?<=[<>=~^]) ", "", alternative))
    return all(_matches(term, version) for term in terms)


def _matches(term: str, version: Version) -> bool:
    parsed = TERM.fullmatch(term)
    if parsed is None:
        return True
    sign, numbers = parsed[1], _numbers(parsed[2])
    if sign in COMPARISONS:
        return COMPARISONS[sign](version, _padded(numbers))
    if sign in ("~", "^"):
        fixed = 1 if sign == "^" else max(1, len(numbers) - 1)
        return version >= _padded(numbers) and version[:fixed] == numbers[:fixed]
    return version[: len(numbers)] == numbers if parsed[3] else version == _padded(numbers)


def _numbers(text: str) -> Version:
    return tuple(map(int, text.split(".")))


def _padded(numbers: Version) -> Version:
    return (*numbers, 0, 0, 0)[:4]
