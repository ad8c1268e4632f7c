# SPDX-License-Identifier: GPL-3.0-or-later
"""Query and parse a database's tables and columns."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from trivet.node.common.sql import literal
from trivet.node.services.database.tables import TABLES_WITH_ROWS

SCHEMA_QUERY = f"""
SELECT c.TABLE_NAME, c.COLUMN_NAME, c.DATA_TYPE, COALESCE(c.CHARACTER_MAXIMUM_LENGTH, 0), c.IS_NULLABLE = 'YES',
 c.IS_GENERATED = 'ALWAYS', c.EXTRA LIKE '%auto_increment%', t.TABLE_TYPE = 'SYSTEM VERSIONED'
 FROM information_schema.COLUMNS c JOIN information_schema.TABLES t USING (TABLE_SCHEMA, TABLE_NAME)
 WHERE c.TABLE_SCHEMA = DATABASE() AND {TABLES_WITH_ROWS} ORDER BY c.TABLE_NAME, c.ORDINAL_POSITION
""".replace("\n", " ")
"""Lists all columns. :func:`parse_schema` parses its output."""
TEXTS = frozenset({"char", "varchar", "tinytext", "text", "mediumtext", "longtext"})
BINARIES = frozenset({"binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob"})
NUMBERS = frozenset({"int", "bigint"})
"""Integer types that can hold an IPv4 address."""


@dataclass(frozen=True, slots=True)
class Column:
    """A column of a table.

    Attributes:
        type: such as ``varchar``.
        length: the maximum number of characters; 0 for types without one.
        counted: whether it is the auto-increment column.
        versioned: whether its table is system-versioned.
    """

    name: str
    type: str
    length: int = 0
    nullable: bool = True
    generated: bool = False
    counted: bool = False
    versioned: bool = False


Schema = Mapping[str, Mapping[str, Column]]
"""Columns by table and column name, in table order."""


def broken_views(database: str) -> str:
    """Return a query for views that refer to missing objects, which would abort a dump. They list no columns."""
    where = f"WHERE TABLE_SCHEMA = {literal(database)}"
    known = f"SELECT TABLE_NAME FROM information_schema.COLUMNS {where}"
    return f"SELECT TABLE_NAME FROM information_schema.VIEWS {where} AND TABLE_NAME NOT IN ({known})"


def parse_schema(rows: str) -> Schema:
    """Parse the output of :data:`SCHEMA_QUERY`: one tab-separated line per column."""
    schema: dict[str, dict[str, Column]] = {}
    for row in rows.splitlines():
        table, name, kind, length, *flags = row.split("\t")
        schema.setdefault(table, {})[name] = Column(name, kind, int(length), *(flag == "1" for flag in flags))
    return schema
