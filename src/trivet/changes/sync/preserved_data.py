# SPDX-License-Identifier: GPL-3.0-or-later
"""What the target keeps of its own: rows such as its addresses and payment modes, and settings by the rules. Pure."""

from __future__ import annotations

from collections.abc import Mapping

from trivet.changes.sync.prefix import prefixes
from trivet.changes.sync.schema import Schema
from trivet.errors import InputError
from trivet.node.common.sql import identifier, literal
from trivet.node.magento.database import CONFIG_TABLE
from trivet.release.project.cleaning import FILE

ALL = "all"
"""In the place of a condition."""
NO_CHECKS = "SET SESSION foreign_key_checks = OFF"


def condition(said: str) -> str:
    """The SQL condition that a rule means."""
    return "TRUE" if said == ALL else said


def leave(table: str, said: str) -> str:
    """SQL for a table that the target does not have yet: what would have been replaced goes all the same.

    Whole tables stay as they came: a shop without administrators would be nobody's.
    """
    return "DO 0" if said == ALL else f"{NO_CHECKS}; DELETE FROM {identifier(table)} WHERE {condition(said)}"


def merge(table: str, said: str, data: Schema, own: Schema, source: str) -> str:
    """SQL that puts rows of the target in the place of those that came.

    Where only some rows are taken, the database numbers them anew: their numbers may be taken.

    Args:
        said: the rule: a condition, or ``all``.
        data: what came.
        own: what the target has.
        source: database with the target's rows.
    """
    both = [column for name, column in data[table].items() if name in own[table] and not column.generated]
    names = ", ".join(identifier(column.name) for column in both if said == ALL or not column.counted)
    return (
        f"{NO_CHECKS}; DELETE FROM {identifier(table)} WHERE {condition(said)};"
        f" INSERT INTO {identifier(table)} ({names}) SELECT {names} FROM {identifier(source)}.{identifier(table)}"
    )


def settings(values: Mapping[str, str], url: str, data: Schema) -> str:
    """SQL that sets values of Magento's settings for the whole shop.

    Args:
        values: by path; ``{url}`` in them is the target's main address.
        url: that address.

    Raises:
        InputError: the database has no such table.
    """
    if not (found := prefixes(data)):
        raise InputError(f"{FILE}: target.settings: the database has no table `{CONFIG_TABLE}`: it is no Magento")
    rows = ", ".join(
        f"('default', 0, {literal(path)}, {literal(value.replace('{url}', url))})" for path, value in values.items()
    )
    return "; ".join(
        f"INSERT INTO {identifier(prefix + CONFIG_TABLE)} (scope, scope_id, path, value) VALUES {rows}"
        " ON DUPLICATE KEY UPDATE value = VALUES(value)"
        for prefix in found
    )
