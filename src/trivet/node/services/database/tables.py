# SPDX-License-Identifier: GPL-3.0-or-later
"""What MariaDB calls the tables of a database: there are more kinds than base tables."""

from __future__ import annotations

WITH_ROWS = "TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')"
"""Tables that have rows; a system-versioned one has those of before, too."""
ALL = "TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED', 'SEQUENCE')"
"""Everything that ``RENAME TABLE`` takes to another database: all but views."""
