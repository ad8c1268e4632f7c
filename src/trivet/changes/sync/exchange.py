# SPDX-License-Identifier: GPL-3.0-or-later
"""Puts a database in the place of another one: by the names of all tables, in one statement. Pure.

The accounts, their rights, and routines belong to the name of the database, and stay. A trigger keeps its table from
leaving (MariaDB: error 1435), and a view cannot leave at all: both are made anew.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from trivet.changes.sync.foreign_keys import MovedKey
from trivet.changes.sync.server import END
from trivet.node.common.sql import identifier, literal
from trivet.node.services.database.tables import ALL

LONGEST_NAME = 64
NEXT, BEFORE = "__next", "__before"
"""What the names of the new and of the old database end with, beside the one that serves."""
LOCK_SECONDS = 30
"""How long the exchange waits for transactions that have one of the tables."""
SESSION = f"SET SESSION lock_wait_timeout = {LOCK_SECONDS}, foreign_key_checks = 0;"


@dataclass(frozen=True, slots=True)
class Contents:
    """What a database has by name."""

    tables: tuple[str, ...] = ()
    views: tuple[str, ...] = ()
    triggers: tuple[str, ...] = ()

    @classmethod
    def read(cls, rows: str) -> Contents:
        """The answer to :func:`contents_question`."""
        found: dict[str, list[str]] = {"table": [], "view": [], "trigger": []}
        for row in rows.splitlines():
            kind, name = row.split("\t", 1)
            found[kind].append(name)
        return cls(tuple(found["table"]), tuple(found["view"]), tuple(found["trigger"]))


def contents_question(database: str) -> str:
    """Asks what a database has; nothing where there is none."""
    name = literal(database)
    return (
        "SELECT IF(TABLE_TYPE = 'VIEW', 'view', 'table'), TABLE_NAME FROM information_schema.TABLES"
        f" WHERE TABLE_SCHEMA = {name} AND (TABLE_TYPE = 'VIEW' OR {ALL}) UNION ALL"
        f" SELECT 'trigger', TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = {name}"
    )


def names_beside(database: str) -> tuple[str, str]:
    """Names of the new and of the old database beside the one that serves."""
    begin = database[: LONGEST_NAME - len(BEFORE)]
    return begin + NEXT, begin + BEFORE


def make_empty(name: str) -> str:
    """SQL that makes a database without anything in it, whatever was there."""
    return f"{drop(name)}; CREATE DATABASE {identifier(name)} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci"


def drop(name: str) -> str:
    """SQL that removes a database. Harmless when there is none."""
    return f"DROP DATABASE IF EXISTS {identifier(name)}"


def exchange(
    serving: str, old: Contents, away: str, new: Sequence[str], source: str, keys: Sequence[MovedKey] = ()
) -> str:
    """A script after which a database has the tables of another one, without triggers and views.

    Args:
        serving: the database.
        old: what leaves it.
        away: the empty database that its tables go to.
        new: tables that come.
        source: the database that they come from.
        keys: foreign keys that would otherwise refer to another database afterwards.
    """
    moves = [
        f"{identifier(serving)}.{identifier(name)} TO {identifier(away)}.{identifier(name)}" for name in old.tables
    ]
    moves += [f"{identifier(source)}.{identifier(name)} TO {identifier(serving)}.{identifier(name)}" for name in new]
    lines = [
        SESSION,
        *(item.key.drop(item.before) for item in keys),
        *(f"DROP TRIGGER {identifier(serving)}.{identifier(name)};" for name in old.triggers),
        *(f"DROP VIEW {identifier(serving)}.{identifier(name)};" for name in old.views if name in new),
        *([f"RENAME TABLE {', '.join(moves)};"] if moves else []),
        *(item.key.add(item.after) for item in keys),
        *(f"DROP VIEW {identifier(serving)}.{identifier(name)};" for name in old.views if name not in new),
        END,
    ]
    return "\n".join(lines) + "\n"
