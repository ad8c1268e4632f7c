# SPDX-License-Identifier: GPL-3.0-or-later
"""Dumps of a database, as files."""

from __future__ import annotations

from trivet.changes.sync.dumps import DefinersRemoved, is_production, plain, without_definers

__all__ = ["DefinersRemoved", "is_production", "plain", "without_definers"]
