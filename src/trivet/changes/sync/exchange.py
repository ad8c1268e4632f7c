# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the SQL that swaps the tables of two databases in one ``RENAME TABLE``.

Accounts, grants and routines are tied to the database name and stay. A table with a trigger cannot move to another
database (MariaDB error 1435), nor can a view, so triggers and views are dropped and created again.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from trivet.changes.sync.foreign_keys import MovedKey
from trivet.changes.sync.server import END
from trivet.node.common.sql import identifier, literal
from trivet.node.services.database.tables import MOVABLE_TABLES

MAX_NAME_LENGTH = 64
NEXT, BEFORE = "__next", "__before"
"""Suffixes for the names of the incoming and the outgoing database."""
LOCK_SECONDS = 30
"""How long the swap waits for transactions that use one of the tables."""
SESSION = f"SET SESSION lock_wait_timeout = {LOCK_SECONDS}, foreign_key_checks = 0;"


@dataclass(frozen=True, slots=True)
class Contents:
    """The names of a database's tables, views and triggers."""

    tables: tuple[str, ...] = ()
    views: tuple[str, ...] = ()
    triggers: tuple[str, ...] = ()

    @classmethod
    def read(cls, rows: str) -> Contents:
        """Parse the output of :func:`contents_query`."""
        names: dict[str, list[str]] = {"table": [], "view": [], "trigger": []}
        for row in rows.splitlines():
            kind, name = row.split("\t", 1)
            names[kind].append(name)
        return cls(tuple(names["table"]), tuple(names["view"]), tuple(names["trigger"]))


def contents_query(database: str) -> str:
    """Return a query that lists a database's contents. It returns no rows if the database does not exist."""
    name = literal(database)
    return (
        "SELECT IF(TABLE_TYPE = 'VIEW', 'view', 'table'), TABLE_NAME FROM information_schema.TABLES"
        f" WHERE TABLE_SCHEMA = {name} AND (TABLE_TYPE = 'VIEW' OR {MOVABLE_TABLES}) UNION ALL"
        f" SELECT 'trigger', TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = {name}"
    )


def swap_database_names(database: str) -> tuple[str, str]:
    """Return the names of the incoming and the outgoing database for a live one."""
    stem = database[: MAX_NAME_LENGTH - len(BEFORE)]
    return stem + NEXT, stem + BEFORE


def recreate_database(name: str) -> str:
    """Return SQL that creates an empty database, dropping any existing one."""
    return f"{drop(name)}; CREATE DATABASE {identifier(name)} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci"


def drop(name: str) -> str:
    return f"DROP DATABASE IF EXISTS {identifier(name)}"


def exchange(
    live: str, old: Contents, outgoing: str, new: Sequence[str], source: str, keys: Sequence[MovedKey] = ()
) -> str:
    """Return a script that swaps tables into the live database. The caller must recreate triggers and views.

    Args:
        old: what leaves the live database.
        outgoing: the empty database that receives the old tables.
        new: the tables to move in from the database ``source``.
        keys: foreign keys that would otherwise end up referring to another database.
    """
    moves = [
        f"{identifier(live)}.{identifier(name)} TO {identifier(outgoing)}.{identifier(name)}" for name in old.tables
    ]
    moves += [f"{identifier(source)}.{identifier(name)} TO {identifier(live)}.{identifier(name)}" for name in new]
    lines = [
        SESSION,
        *(item.key.drop(item.before) for item in keys),
        *(f"DROP TRIGGER {identifier(live)}.{identifier(name)};" for name in old.triggers),
        *(f"DROP VIEW {identifier(live)}.{identifier(name)};" for name in old.views if name in new),
        *([f"RENAME TABLE {', '.join(moves)};"] if moves else []),
        *(item.key.add(item.after) for item in keys),
        *(f"DROP VIEW {identifier(live)}.{identifier(name)};" for name in old.views if name not in new),
        END,
    ]
    return "\n".join(lines) + "\n"
