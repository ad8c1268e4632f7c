# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the queries that search every text column for remaining e-mail addresses."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from trivet.changes.sync.schema import BINARIES, TEXTS, Schema
from trivet.node.common.sql import identifier, literal

RESERVED_DOMAINS = ("@example.com", "@example.net", "@example.org", "@example", "@invalid", "@test", "@localhost")
"""Reserved domains, at which no real person has an address (RFC 2606)."""
FILE_EXTENSIONS = "png|jpe?g|gif|svg|webp|avif|ico|css|js|json|map|html?|phtml|php|pdf|mp4|woff2?"
"""File extensions, so that a name like `logo@2x.png` is not taken for an address."""
LETTER = r"\p{L}\p{N}"


def pattern(addresses: Iterable[str]) -> str:
    """Return a PCRE2 pattern that matches e-mail addresses, including URL-encoded ones.

    Args:
        addresses: exceptions: complete addresses, or ``@domain``, which includes its subdomains.
    """
    allowed = [*RESERVED_DOMAINS, *addresses]
    domains = "|".join(re.escape(item[1:]) for item in allowed if item.startswith("@"))
    complete = "|".join(re.escape(item) for item in allowed if not item.startswith("@"))
    exclusion = f"(?!(?:{complete})(?![{LETTER}.-]))" if complete else ""
    return (
        f"(?i)(?<![{LETTER}._+'-]){exclusion}[{LETTER}._+'-]++(?:@|%40)"
        f"(?!(?:[{LETTER}-]+\\.)*(?:{domains})(?![{LETTER}-]))"
        f"(?:[{LETTER}-]+\\.)+(?!(?:{FILE_EXTENSIONS})(?![{LETTER}-]))\\p{{L}}{{2,}}"
    )


def has_address_in_name(name: str, addresses: Iterable[str]) -> bool:
    """Return whether a file name contains an e-mail address. ``addresses`` are exceptions, as in :func:`pattern`."""
    # Python's re has no \p{...} classes.
    expression = pattern(addresses).replace(LETTER, r"\w").replace(r"\p{L}", r"[^\W\d_]")
    return re.search(expression, name) is not None


def address_prefilter(column: str) -> str:
    """Return a cheap SQL prefilter for rows in which the quoted column may contain an address."""
    return f"({column} LIKE '%@%' OR {column} LIKE '%\\%40%')"


@dataclass(frozen=True, slots=True)
class ScanQuery:
    """A query that counts, for each of a table's ``columns``, the rows that contain an address."""

    table: str
    columns: tuple[str, ...]
    sql: str

    def found(self, output: str) -> Iterator[tuple[str, int]]:
        """Yield each column that contains addresses, with its row count, from the query's output."""
        counts = map(int, output.split())
        return ((name, count) for name, count in zip(self.columns, counts, strict=True) if count)


def scan_queries(schema: Schema, addresses: Iterable[str]) -> Iterator[ScanQuery]:
    """Yield one query per table with text columns. It checks all of them in a single scan."""
    expression = literal(pattern(addresses))
    for table, columns in schema.items():
        names = tuple(column.name for column in columns.values() if column.type in TEXTS | BINARIES)
        if not names:
            continue
        counts = ", ".join(
            f"COALESCE(SUM({address_prefilter(name)} AND {name} REGEXP {expression}), 0)"
            for name in map(identifier, names)
        )
        yield ScanQuery(table, names, f"SELECT {counts} FROM {identifier(table)}")
