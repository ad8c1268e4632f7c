# SPDX-License-Identifier: GPL-3.0-or-later
"""SQL conditions that select tables by type in ``information_schema.TABLES``."""

from __future__ import annotations

TABLES_WITH_ROWS = "TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')"
"""Tables that store rows. A system-versioned table also stores their history."""
MOVABLE_TABLES = "TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED', 'SEQUENCE')"
"""Everything that ``RENAME TABLE`` can move to another database, which excludes views."""
