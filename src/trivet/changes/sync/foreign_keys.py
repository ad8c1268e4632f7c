# SPDX-License-Identifier: GPL-3.0-or-later
"""Foreign keys between a table that moves to another database and one that stays.

``RENAME TABLE`` makes a key follow the table that it refers to. So such a key is dropped before, and added afterwards.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass

from trivet.changes.sync.server import Server
from trivet.node.common.sql import identifier, literal


@dataclass(frozen=True, slots=True)
class ForeignKey:
    """A foreign key within one database; ``definition`` follows ``FOREIGN KEY``."""

    table: str
    name: str
    definition: str

    def drop(self, database: str) -> str:
        return f"{self._alter(database)} DROP FOREIGN KEY IF EXISTS {identifier(self.name)};"

    def add(self, database: str) -> str:
        constraint = f"CONSTRAINT {identifier(self.name)} FOREIGN KEY IF NOT EXISTS"
        return f"{self._alter(database)} ADD {constraint} {self.definition};"

    def _alter(self, database: str) -> str:
        return f"ALTER TABLE {identifier(database)}.{identifier(self.table)}"


@dataclass(frozen=True, slots=True)
class MovedKey:
    """A key, and the database of its table before and after the move."""

    key: ForeignKey
    before: str
    after: str

    def reversed(self) -> MovedKey:
        """Return the same key for undoing the move."""
        return MovedKey(self.key, self.after, self.before)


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
            key = ForeignKey(table, name, f"({key_columns}) REFERENCES {identifier(parent)} ({referenced}) {rules}")
            keys.append(MovedKey(key, database, destination if table in moves else database))
    return keys
