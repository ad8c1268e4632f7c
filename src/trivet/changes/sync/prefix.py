# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply Magento's table prefix to rules, which name tables without it."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import TypeVar

from trivet.node.magento.database import CONFIG_TABLE
from trivet.release.project.cleaning import Rules

T = TypeVar("T")


def prefixes(tables: Collection[str]) -> list[str]:
    """Return the table prefix of each Magento in a database, ignoring mere copies of the configuration table."""
    candidates = sorted(name.removesuffix(CONFIG_TABLE) for name in tables if name.endswith(CONFIG_TABLE))
    return [prefix for prefix in candidates if not prefix or len(candidates) == 1 or f"{prefix}store" in tables]


def with_prefixes(rules: Rules, tables: Collection[str]) -> Rules:
    """Return the rules with prefixed table names. A rule that already includes the prefix takes precedence."""
    table_prefixes = [prefix for prefix in prefixes(tables) if prefix]

    def prefixed(by_table: Mapping[str, T]) -> dict[str, T]:
        return {
            prefix + name: item
            for prefix in table_prefixes
            for name, item in by_table.items()
            if prefix + name in tables
        }

    def unchanged(by_table: Mapping[str, T]) -> dict[str, T]:
        return {name: item for name, item in by_table.items() if name in tables or not prefixed({name: item})}

    explicit = replace(rules, tables=unchanged(rules.tables), kept=unchanged(rules.kept))
    return explicit.over(Rules(tables=prefixed(rules.tables), kept=prefixed(rules.kept)))
