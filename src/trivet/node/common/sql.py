# SPDX-License-Identifier: GPL-3.0-or-later
"""Quote identifiers and strings for MariaDB."""

from __future__ import annotations


def identifier(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def literal(text: str) -> str:
    """Quote a string for a session without ``NO_BACKSLASH_ESCAPES``."""
    return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'"
