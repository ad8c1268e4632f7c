# SPDX-License-Identifier: GPL-3.0-or-later
"""What a statement did to a table, read off ``SHOW CREATE TABLE`` before and after it. Pure."""

from __future__ import annotations

import re
from dataclasses import dataclass

NAME = r"`((?:[^`]|``)*)`"
QUOTED = re.compile(rf"{NAME}|'(?:[^'\\]|\\.|'')*'")
COUNTER = re.compile(r" AUTO_INCREMENT=\d+")


@dataclass(frozen=True)
class Effect:
    """A change of a table.

    Attributes:
        only_adds: every row that could be written before can be written afterwards, and nothing is gone.
    """

    words: str
    only_adds: bool


def effect_of(table: str, before: str, after: str) -> Effect | None:
    """None when the table is as it was. A definition is empty where there is no such table."""
    was, now = _parts(before), _parts(after)
    if was == now:
        return None
    if not was or not now:
        return Effect(f"the table {table} {'goes' if was else 'is new'}", only_adds=not was)
    gone, new = [part for part in was if part not in now], [part for part in now if part not in was]
    if gone or not new:
        return Effect(f"{table} changes or loses {_named(gone) or 'its order'}", only_adds=False)
    if limits := [part for part in new if _limits(part)]:
        return Effect(f"{table} gets {_named(limits)}, which may refuse rows", only_adds=False)
    return Effect(f"{table} gets {_named(new)}", only_adds=True)


def _parts(definition: str) -> list[str]:
    """Columns, keys, constraints and options: the server writes each on a line."""
    lines = (line.strip().removesuffix(",") for line in definition.strip().split("\n")[1:])
    return [COUNTER.sub("", line, count=1) if line.startswith(")") else line for line in lines]


def _limits(part: str) -> bool:
    """Whether code that does not know of it could be refused a row."""
    if not part.startswith("`"):
        return not part.startswith(("KEY ", "FULLTEXT KEY "))
    bare = QUOTED.sub("?", part)
    return " NOT NULL" in bare and " DEFAULT " not in bare


def _named(parts: list[str]) -> str:
    return ", ".join(map(_name, parts))


def _name(part: str) -> str:
    named = re.search(NAME, part)
    if named is None or part.startswith(")"):
        return "its options"
    if part.startswith("PRIMARY"):
        return "the primary key"
    return f"the {'column' if part.startswith('`') else 'key'} {named[1].replace('``', '`')}"
