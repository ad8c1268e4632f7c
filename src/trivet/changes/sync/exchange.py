# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the SQL that swaps the tables of two databases in one ``RENAME TABLE``.

Accounts, grants and routines are tied to the database name and stay. A table with a trigger cannot move to another
database (MariaDB error 1435), nor can a view, so triggers and views are dropped and created again. A foreign key
follows the table that it refers to, so one between a table that moves and one that stays is dropped and added again.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from trivet.changes.sync.server import END, Server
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


@dataclass(frozen=True, slots=True)
class MovedKey:
    """A foreign key, and the database of its table before and after a move. ``definition`` follows ``FOREIGN KEY``."""

    table: str
    name: str
    definition: str
    before: str
    after: str

    def drop(self) -> str:
        return f"ALTER TABLE {qualified(self.before, self.table)} DROP FOREIGN KEY IF EXISTS {identifier(self.name)};"

    def add(self, database: str) -> str:
        constraint = f"CONSTRAINT {identifier(self.name)} FOREIGN KEY IF NOT EXISTS"
        return f"ALTER TABLE {qualified(database, self.table)} ADD {constraint} {self.definition};"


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


def qualified(database: str, name: str) -> str:
    return f"{identifier(database)}.{identifier(name)}"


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
    moves = [f"{qualified(live, name)} TO {qualified(outgoing, name)}" for name in old.tables]
    moves += [f"{qualified(source, name)} TO {qualified(live, name)}" for name in new]
    lines = [
        SESSION,
        *(key.drop() for key in keys),
        *(f"DROP TRIGGER {qualified(live, name)};" for name in old.triggers),
        *(f"DROP VIEW {qualified(live, name)};" for name in old.views if name in new),
        *([f"RENAME TABLE {', '.join(moves)};"] if moves else []),
        *(key.add(key.after) for key in keys),
        *(f"DROP VIEW {qualified(live, name)};" for name in old.views if name not in new),
        END,
    ]
    return "\n".join(lines) + "\n"


def split_keys(server: Server, database: str, moving: Collection[str], destination: str) -> list[MovedKey]:
    """Return the foreign keys that link a moving table to one that stays."""
    schema, moves = literal(database), set(moving)
    columns: dict[tuple[str, str], list[list[str]]] = defaultdict(list)
    for table, name, *pair in server.rows(
        "TABLE_NAME, CONSTRAINT_NAME, COLUMN_NAME, REFERENCED_COLUMN_NAME",
        f"information_schema.KEY_COLUMN_USAGE WHERE TABLE_SCHEMA = {schema} AND REFERENCED_TABLE_SCHEMA = {schema}"
        " ORDER BY ORDINAL_POSITION",
    ):
        columns[table, name].append(pair)
    keys = []
    for table, name, parent, on_update, on_delete in server.rows(
        "TABLE_NAME, CONSTRAINT_NAME, REFERENCED_TABLE_NAME, UPDATE_RULE, DELETE_RULE",
        f"information_schema.REFERENTIAL_CONSTRAINTS WHERE CONSTRAINT_SCHEMA = {schema}",
    ):
        if (table, name) in columns and (table in moves) != (parent in moves):
            key_columns, referenced = (
                ", ".join(map(identifier, side)) for side in zip(*columns[table, name], strict=True)
            )
            # RESTRICT is the default. Written out, ALTER TABLE stores it as NO ACTION.
            actions = {"UPDATE": on_update, "DELETE": on_delete}
            rules = " ".join(f"ON {event} {action}" for event, action in actions.items() if action != "RESTRICT")
            definition = f"({key_columns}) REFERENCES {identifier(parent)} ({referenced}) {rules}"
            keys.append(MovedKey(table, name, definition, database, destination if table in moves else database))
    return keys
