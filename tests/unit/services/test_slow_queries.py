# SPDX-License-Identifier: GPL-3.0-or-later
"""A query of an operation may take longer than one of a health check."""

from types import SimpleNamespace

import pytest

from trivet.node.health import external
from trivet.node.services.backup import database as backup
from trivet.node.services.database import server, weights


@pytest.fixture(autouse=True)
def slow_server(monkeypatch):
    monkeypatch.setattr(external, "CALL_SECONDS", 0.05)
    monkeypatch.setattr(server, "CLIENT", ("sh", "-c", "sleep 0.2; echo shop.log"))


def test_health_check_gives_up():
    with pytest.raises(external.NoAnswer, match="did not end"):
        server.run_sql("SELECT 1", external.Deadline(10))


def test_operation_has_its_own_deadline():
    with pytest.raises(external.NoAnswer, match="did not end"):
        server.run_sql("SELECT 1", external.OperationDeadline(0.1))


def test_backup_waits_for_the_list_of_tables():
    assert backup.unreplicated_tables(SimpleNamespace(members=(1, 2, 3))) == ["shop.log"]


def test_growth_waits_for_a_weight_change():
    assert weights._query("SELECT 1") == "shop.log\n"
