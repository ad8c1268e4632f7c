# SPDX-License-Identifier: GPL-3.0-or-later
"""What a database has: its tables and their columns. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from trivet.node.common.sql import literal
from trivet.node.services.database.tables import WITH_ROWS

QUESTION = f"""
SELECT c.TABLE_NAME, c.COLUMN_NAME, c.DATA_TYPE, COALESCE(c.CHARACTER_MAXIMUM_LENGTH, 0), c.IS_NULLABLE = 'YES',
 c.IS_GENERATED = 'ALWAYS', c.EXTRA LIKE '%auto_increment%', t.TABLE_TYPE = 'SYSTEM VERSIONED'
 FROM information_schema.COLUMNS c JOIN information_schema.TABLES t USING (TABLE_SCHEMA, TABLE_NAME)
 WHERE c.TABLE_SCHEMA = DATABASE() AND {WITH_ROWS} ORDER BY c.TABLE_NAME, c.ORDINAL_POSITION
""".replace("\n", " ")
"""Asks for them; :func:`read` takes the rows."""
TEXTS = frozenset({"char", "varchar", "tinytext", "text", "mediumtext", "longtext"})
BINARIES = frozenset({"binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob"})
NUMBERS = frozenset({"int", "bigint"})
"""Those that have room for an IPv4 address."""


@dataclass(frozen=True, slots=True)
class Column:
    """A column of a table.

    Attributes:
        type: such as ``varchar``.
        length: how many characters fit; 0 where it has none.
        generated: the database computes it.
        counted: the database numbers the rows by it.
        versioned: its table keeps rows of before.
    """

    name: str
    type: str
    length: int = 0
    nullable: bool = True
    generated: bool = False
    counted: bool = False
    versioned: bool = False


Schema = Mapping[str, Mapping[str, Column]]
"""Columns by table and by name, in their order."""


def broken_views(database: str) -> str:
    """SQL that asks for views that rest on something that is gone: a dump ends at the first one.

    They are those whose columns nobody knows.
    """
    where = f"WHERE TABLE_SCHEMA = {literal(database)}"
    known = f"SELECT TABLE_NAME FROM information_schema.COLUMNS {where}"
    return f"SELECT TABLE_NAME FROM information_schema.VIEWS {where} AND TABLE_NAME NOT IN ({known})"


def read(rows: str) -> Schema:
    """The answer to :data:`QUESTION`: a line for each column, its values separated by tabs."""
    found: dict[str, dict[str, Column]] = {}
    for row in rows.splitlines():
        table, name, kind, length, *flags = row.split("\t")
        found.setdefault(table, {})[name] = Column(name, kind, int(length), *(flag == "1" for flag in flags))
    return found
