# SPDX-License-Identifier: GPL-3.0-or-later
"""Determine a statement's effect on a table by comparing ``SHOW CREATE TABLE`` before and after it."""

from __future__ import annotations

import re
from dataclasses import dataclass

NAME = r"`((?:[^`]|``)*)`"
QUOTED = re.compile(rf"{NAME}|'(?:[^'\\]|\\.|'')*'")
COUNTER = re.compile(r" AUTO_INCREMENT=\d+")


@dataclass(frozen=True)
class Effect:
    """A change to a table.

    Attributes:
        words: Description of the change.
        only_adds: Nothing is removed, and every row that was valid before is still valid.
    """

    words: str
    only_adds: bool


def effect_of(table: str, before: str, after: str) -> Effect | None:
    """Compare two table definitions; return None if they are equal. A missing table has an empty definition."""
    old_parts, new_parts = _parts(before), _parts(after)
    if old_parts == new_parts:
        return None
    if not old_parts or not new_parts:
        return Effect(f"table {table} {'is dropped' if old_parts else 'is created'}", only_adds=not old_parts)
    removed = [part for part in old_parts if part not in new_parts]
    added = [part for part in new_parts if part not in old_parts]
    if removed or not added:
        return Effect(f"{table} changes or drops {_describe_parts(removed) or 'its column order'}", only_adds=False)
    if restrictive := [part for part in added if _can_reject_rows(part)]:
        return Effect(f"{table} adds {_describe_parts(restrictive)}, which may reject rows", only_adds=False)
    return Effect(f"{table} adds {_describe_parts(added)}", only_adds=True)


def _parts(definition: str) -> list[str]:
    """Split a definition into columns, keys, constraints and options. The server prints one per line."""
    lines = (line.strip().removesuffix(",") for line in definition.strip().split("\n")[1:])
    return [COUNTER.sub("", line, count=1) if line.startswith(")") else line for line in lines]


def _can_reject_rows(part: str) -> bool:
    """Return whether a new column or key could reject a row written by code that does not know about it."""
    if not part.startswith("`"):
        return not part.startswith(("KEY ", "FULLTEXT KEY "))
    bare = QUOTED.sub("?", part)
    return " NOT NULL" in bare and " DEFAULT " not in bare


def _describe_parts(parts: list[str]) -> str:
    return ", ".join(map(_describe_part, parts))


def _describe_part(part: str) -> str:
    match = re.search(NAME, part)
    if match is None or part.startswith(")"):
        return "its options"
    if part.startswith("PRIMARY"):
        return "the primary key"
    return f"the {'column' if part.startswith('`') else 'key'} {match[1].replace('``', '`')}"
