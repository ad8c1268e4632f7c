# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the table and database names in a statement."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from trivet.changes.load.tokens import Statement

OBJECT_KINDS = frozenset(
    {"TABLE", "TABLES", "SEQUENCE", "VIEW", "TRIGGER", "PROCEDURE", "FUNCTION", "EVENT", "DATABASE", "SCHEMA"}
)
INSERT_OPTIONS = ("LOW_PRIORITY", "DELAYED", "HIGH_PRIORITY", "IGNORE", "INTO")
_BEFORE_A_TABLE = frozenset(
    {"FROM", "JOIN", "INTO", "UPDATE", "IGNORE", "TRUNCATE", "REFERENCES", "LIKE", "EXISTS", "CALL", *OBJECT_KINDS}
)
_BEFORE_A_STATEMENT = frozenset({";", "BEGIN", "ROW", "THEN", "ELSE", "DO"})


def name_at(statement: Statement, index: int) -> tuple[str, str, int]:
    """Return the database (or an empty string), the name, and the index of the next token."""
    if statement.has(index + 1, "."):
        return statement[index].value, statement[index + 2].value, index + 3
    return "", statement[index].value, index + 1


def is_table_position(statement: Statement, index: int) -> bool:
    """Return whether the syntax requires a table, view or routine name here, rather than a column name."""
    before = statement[index - 1].word
    is_trigger_table = before == "ON" and statement.has(name_at(statement, index)[2], "FOR", "EACH")
    is_index_table = before == "ON" and statement.has(index - 3, "INDEX")
    return statement[index].is_name and (before in _BEFORE_A_TABLE or is_trigger_table or is_index_table)


def used_tables(statement: Statement, databases: Collection[str]) -> Iterator[str]:
    """Yield the table names that are unqualified or in one of these databases, ignoring foreign key targets."""
    for index in range(len(statement)):
        if is_table_position(statement, index) and not statement.has(index - 1, "REFERENCES"):
            database, name, _ = name_at(statement, index)
            if not database or database in databases:
                yield name


def written_tables(statement: Statement) -> Iterator[tuple[str, str]]:
    """Yield the database and name of each table that the body of a trigger writes to."""
    for index, token in enumerate(statement):
        if token.word in ("INSERT", "REPLACE", "UPDATE", "DELETE") and statement[index - 1].word in _BEFORE_A_STATEMENT:
            target = statement.after(index + 1, *INSERT_OPTIONS, "QUICK", "FROM")
            if statement[target].is_name and (token.word != "DELETE" or statement.has(target - 1, "FROM")):
                yield name_at(statement, target)[:2]


def remove_qualifiers(statement: Statement, databases: Collection[str], tables: Collection[str]) -> int:
    """Remove these databases from qualified names, and return how many were removed.

    A table or an alias can have the name of a database, so ``a.b`` changes only if ``b`` cannot be its column.
    """
    removed = 0
    for index, token in enumerate(statement):
        if token.value not in databases or not token.is_name or statement.has(index - 1, "."):
            continue
        if statement.has(index + 1, ".") and (
            is_table_position(statement, index)
            or statement[index + 3].word in (".", "(")
            or (statement[index + 2].value in tables and token.value not in tables)
        ):
            statement.remove(index, index + 1)
            removed += 1
    return removed
