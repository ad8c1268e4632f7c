# SPDX-License-Identifier: GPL-3.0-or-later
"""Quotes names and texts for MariaDB."""

from __future__ import annotations


def identifier(name: str) -> str:
    """The name of a database, a table or a column."""
    return "`" + name.replace("`", "``") + "`"


def literal(text: str) -> str:
    """A text, for a session without ``NO_BACKSLASH_ESCAPES``."""
    return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'"
