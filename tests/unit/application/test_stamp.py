# SPDX-License-Identifier: GPL-3.0-or-later
"""A hook must not upgrade a database whose old stamp cannot be removed."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.application import sql
from trivet.node.services.application.upgrade import stamp


@pytest.mark.parametrize(
    ("refused", "done"),
    [("DELETE", ["SELECT", "error"]), ("SELECT", ["hook", "INSERT"]), ("INSERT", ["SELECT", "DELETE", "hook"])],
)
def test_only_an_unremovable_stamp_stops_the_hook(refused, done, tmp_path, monkeypatch):
    seen = []

    def ask(statement):
        if statement.startswith(refused):
            raise AgentError("refused")
        seen.append(statement.split()[0])

    monkeypatch.setattr(sql, "read_env_php", lambda _found: {})
    monkeypatch.setattr(sql, "database_from_env_php", lambda *_given: SimpleNamespace(ask=ask, table=str))
    try:
        with stamp.renew(SimpleNamespace(user="shop", code=tmp_path)):
            seen.append("hook")
    except AgentError:
        seen.append("error")
    assert seen == done
