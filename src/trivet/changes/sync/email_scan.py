# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds e-mail addresses that are left, in every column that can have text. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from trivet.changes.sync.schema import BINARIES, TEXTS, Schema
from trivet.node.common.sql import identifier, literal

NOBODYS = ("@example.com", "@example.net", "@example.org", "@example", "@invalid", "@test", "@localhost")
"""Domains that no person has an address at (RFC 2606)."""
ENDINGS = "png|jpe?g|gif|svg|webp|avif|ico|css|js|json|map|html?|phtml|php|pdf|mp4|woff2?"
"""Of files: `logo@2x.png` is none."""
LETTER = r"\p{L}\p{N}"


def pattern(addresses: Iterable[str]) -> str:
    """A regular expression (PCRE2) for an e-mail address, also one that is encoded for a URL.

    Args:
        addresses: which are none: whole ones, or ``@`` and a domain, whose subdomains are meant, too.
    """
    given = [*NOBODYS, *addresses]
    domains = "|".join(re.escape(item[1:]) for item in given if item.startswith("@"))
    whole = "|".join(re.escape(item) for item in given if not item.startswith("@"))
    but = f"(?!(?:{whole})(?![{LETTER}.-]))" if whole else ""
    return (
        f"(?i)(?<![{LETTER}._+'-]){but}[{LETTER}._+'-]++(?:@|%40)"
        f"(?!(?:[{LETTER}-]+\\.)*(?:{domains})(?![{LETTER}-]))"
        f"(?:[{LETTER}-]+\\.)+(?!(?:{ENDINGS})(?![{LETTER}-]))\\p{{L}}{{2,}}"
    )


def in_name(name: str, addresses: Iterable[str]) -> bool:
    """Whether the name of a file has an e-mail address in it.

    Args:
        addresses: which may stay, as in :func:`pattern`.
    """
    # What PCRE2 calls letters and digits, in Python's words.
    expression = pattern(addresses).replace(LETTER, r"\w").replace(r"\p{L}", r"[^\W\d_]")
    return re.search(expression, name) is not None


def may_have(column: str) -> str:
    """A condition that is quick, and true where a column may have an address.

    Args:
        column: its name, quoted.
    """
    return f"({column} LIKE '%@%' OR {column} LIKE '%\\%40%')"


@dataclass(frozen=True, slots=True)
class Question:
    """Asks a table how many rows have an address, column by column.

    Attributes:
        columns: their names, in the order of the answer's one row.
    """

    table: str
    columns: tuple[str, ...]
    sql: str

    def found(self, answer: str) -> Iterator[tuple[str, int]]:
        """Columns that have addresses, and in how many rows."""
        counts = map(int, answer.split())
        return ((name, count) for name, count in zip(self.columns, counts, strict=True) if count)


def questions(schema: Schema, addresses: Iterable[str]) -> Iterator[Question]:
    """A question for each table that can have text; one pass over it is enough for all of its columns."""
    expression = literal(pattern(addresses))
    for table, columns in schema.items():
        names = tuple(column.name for column in columns.values() if column.type in TEXTS | BINARIES)
        if not names:
            continue
        counts = ", ".join(
            f"COALESCE(SUM({may_have(name)} AND {name} REGEXP {expression}), 0)" for name in map(identifier, names)
        )
        yield Question(table, names, f"SELECT {counts} FROM {identifier(table)}")
