# SPDX-License-Identifier: GPL-3.0-or-later
"""Magento's table prefix. Rules name tables without it. Pure."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import TypeVar

from trivet.node.magento.database import CONFIG_TABLE
from trivet.release.project.cleaning import Rules

T = TypeVar("T")


def prefixes(tables: Collection[str]) -> list[str]:
    """The prefix of each Magento in a database. A copy of the configuration table alone is none."""
    found = sorted(name.removesuffix(CONFIG_TABLE) for name in tables if name.endswith(CONFIG_TABLE))
    return [prefix for prefix in found if not prefix or len(found) == 1 or f"{prefix}store" in tables]


def with_prefixes(rules: Rules, tables: Collection[str]) -> Rules:
    """The rules under the names that the database has. A rule that names a table with its prefix wins."""
    found = [prefix for prefix in prefixes(tables) if prefix]

    def prefixed(named: Mapping[str, T]) -> dict[str, T]:
        return {prefix + name: item for prefix in found for name, item in named.items() if prefix + name in tables}

    def unchanged(named: Mapping[str, T]) -> dict[str, T]:
        return {name: item for name, item in named.items() if name in tables or not prefixed({name: item})}

    own = replace(rules, tables=unchanged(rules.tables), kept=unchanged(rules.kept))
    return own.over(Rules(tables=prefixed(rules.tables), kept=prefixed(rules.kept)))
