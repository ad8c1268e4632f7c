# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the SQL that preserves the target's own rows and settings, such as its URLs and payment modes."""

from __future__ import annotations

from collections.abc import Mapping

from trivet.changes.sync.prefix import prefixes
from trivet.changes.sync.schema import Schema
from trivet.errors import InputError
from trivet.node.common.sql import identifier, literal
from trivet.node.magento.database import CONFIG_TABLE
from trivet.release.project.cleaning import FILE

ALL = "all"
"""Used instead of a condition to select every row."""
NO_CHECKS = "SET SESSION foreign_key_checks = OFF"


def condition(rule: str) -> str:
    return "TRUE" if rule == ALL else rule


def discard_rows_sql(table: str, rule: str) -> str:
    """Return SQL for a table that the target lacks: delete the rows that the target's would have replaced.

    With ``all`` the source's rows stay, since the shop would otherwise have no administrators, for example.
    """
    return "DO 0" if rule == ALL else f"{NO_CHECKS}; DELETE FROM {identifier(table)} WHERE {rule}"


def merge_rows_sql(table: str, rule: str, data: Schema, target_schema: Schema, source: str) -> str:
    """Return SQL that replaces the copied rows with the target's.

    If only some rows are preserved, they get new auto-increment ids, since their old ones may be taken.

    Args:
        rule: a condition, or ``all``.
        data: the schema of the copied data.
        target_schema: the schema of the target's rows.
        source: the database that holds the target's rows.
    """
    common_columns = [
        column for name, column in data[table].items() if name in target_schema[table] and not column.generated
    ]
    names = ", ".join(identifier(column.name) for column in common_columns if rule == ALL or not column.counted)
    return (
        f"{NO_CHECKS}; DELETE FROM {identifier(table)} WHERE {condition(rule)};"
        f" INSERT INTO {identifier(table)} ({names}) SELECT {names} FROM {identifier(source)}.{identifier(table)}"
    )


def settings_sql(values: Mapping[str, str], url: str, data: Schema) -> str:
    """Return SQL that sets Magento configuration values by path in the default scope, replacing ``{url}``."""
    if not (table_prefixes := prefixes(data)):
        raise InputError(f"{FILE}: target.settings needs a Magento database, but there is no table `{CONFIG_TABLE}`")
    rows = ", ".join(
        f"('default', 0, {literal(path)}, {literal(value.replace('{url}', url))})" for path, value in values.items()
    )
    return "; ".join(
        f"INSERT INTO {identifier(prefix + CONFIG_TABLE)} (scope, scope_id, path, value) VALUES {rows}"
        " ON DUPLICATE KEY UPDATE value = VALUES(value)"
        for prefix in table_prefixes
    )
