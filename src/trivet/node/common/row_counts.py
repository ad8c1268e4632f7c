# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify a copy of a database by comparing row counts."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from trivet.node.common.sql import identifier, literal

BATCH_SIZE = 100
MAX_DIFFERENCES = 5


def row_counts(query: Callable[[str], str], database: str) -> dict[str, int]:
    """Count the rows of each table that stores its own data."""
    listed = query(
        f"SELECT HEX(TABLE_NAME) FROM information_schema.TABLES WHERE TABLE_SCHEMA = {literal(database)}"
        " AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') AND ENGINE IN ('InnoDB', 'MyISAM', 'Aria')"
    )
    names = [bytes.fromhex(name).decode() for name in listed.split()]
    counts: list[int] = []
    for start in range(0, len(names), BATCH_SIZE):
        tables = (f"{identifier(database)}.{identifier(name)}" for name in names[start : start + BATCH_SIZE])
        counts += map(int, query("; ".join(f"SELECT COUNT(*) FROM {table}" for table in tables)).split())
    return dict(zip(names, counts, strict=True))


def count_differences(expected: Mapping[str, int], actual: Mapping[str, int]) -> str:
    """Describe the first tables whose counts differ. Return an empty string if all match."""
    differing = [name for name, count in expected.items() if actual.get(name) != count]
    return "; ".join(
        f"{name} has {actual.get(name, 'no')} rows instead of {expected[name]}" for name in differing[:MAX_DIFFERENCES]
    )
