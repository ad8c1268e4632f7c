# SPDX-License-Identifier: GPL-3.0-or-later
"""Listing the views that a sync copies."""

from __future__ import annotations

from types import SimpleNamespace

from trivet.changes.sync.run import _DatabaseSync


def test_a_view_name_may_contain_a_space() -> None:
    server = SimpleNamespace(sql=lambda _query, _database: "open orders\nstock\n")
    assert _DatabaseSync._view_names(server) == ["open orders", "stock"]
