# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore a database with every kind of table from one real server to another: `pytest tests/databases`."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.databases.conftest import Begin, Server
from tests.databases.ugly import LARGE_ROW, SHOP, VALUES
from trivet.node.common.errors import AgentError
from trivet.node.services.backup import exchange as module
from trivet.node.services.backup.exchange import exchange, load_copy

EVERYTHING = ("--routines", "--events", "--dump-history")


@pytest.fixture
def live(begin: Begin, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Server:
    """The live server of this node."""
    server = begin("live")
    monkeypatch.setattr(module, "MARIADB_SOCKET", server.socket)
    monkeypatch.setattr(module, "definitions_path", lambda database: tmp_path / f"{database}.sql")
    return server


def test_restores_every_object_of_a_database(begin: Begin, live: Server) -> None:
    backup = begin("backup")
    backup.ask(SHOP + VALUES)
    live.ask("CREATE DATABASE shop; USE shop; CREATE TABLE orders (id INT PRIMARY KEY) ENGINE=Aria")
    live.ask("USE shop; CREATE TABLE prices (id INT) WITH SYSTEM VERSIONING; CREATE SEQUENCE numbers")
    live.ask("USE shop; CREATE TRIGGER old AFTER INSERT ON orders FOR EACH ROW SET @old = 1")
    messages: list[str] = []
    rows = load_copy(backup, "shop", [], "restored", messages.append)
    assert (rows["search"], rows["prices"], rows["numbers"], rows["orders"]) == (1, 0, 0, 2)
    result = exchange("shop", "restored", "kept")
    assert result == {"tables": 11, "kept": "database kept"}
    assert live.dumped("shop", *EVERYTHING) == backup.dumped("shop", *EVERYTHING)
    assert live.ask("SHOW TABLES FROM kept").split() == ["numbers", "orders", "prices"]


def test_restores_a_row_of_the_maximum_size(begin: Begin, live: Server) -> None:
    backup = begin("backup", "--max-allowed-packet=1G")
    backup.ask(f"CREATE DATABASE shop; {LARGE_ROW}")
    live.ask(f"SET GLOBAL max_allowed_packet = {64 * 2**20}")
    load_copy(backup, "shop", [], "shop", print)
    assert live.ask("SELECT MD5(content) FROM shop.large") == backup.ask("SELECT MD5(content) FROM shop.large")
    assert int(live.ask("SELECT @@global.max_allowed_packet")) == 64 * 2**20


def test_restores_a_single_table_of_any_kind(begin: Begin, live: Server) -> None:
    backup = begin("backup")
    backup.ask(SHOP)
    for table in ("prices", "search", "numbers"):
        load_copy(backup, "shop", [table], f"with_{table}", print)
        assert live.ask(f"SHOW TABLES FROM with_{table}").split() == [table]
    assert live.ask("SELECT COUNT(*) FROM with_prices.prices FOR SYSTEM_TIME ALL").strip() == "2"


def test_failed_swap_leaves_the_live_database_unchanged(begin: Begin, live: Server) -> None:
    live.ask(SHOP)
    before = live.dumped("shop", *EVERYTHING)
    live.ask("CREATE DATABASE restored; CREATE TABLE restored.`a` (id INT)")
    with pytest.raises(AgentError, match="already exists"):
        # The backup has a table where the live database has a view.
        exchange("shop", "restored", "kept")
    assert live.dumped("shop", *EVERYTHING) == before


def test_a_second_restore_keeps_what_the_first_one_kept(live: Server) -> None:
    live.ask("CREATE DATABASE shop; CREATE TABLE shop.orders (id INT)")
    for number, kept in enumerate(("kept", "kept_2")):
        live.ask("CREATE DATABASE restored; CREATE TABLE restored.orders (id INT)")
        live.ask(f"INSERT INTO restored.orders VALUES ({number})")
        assert exchange("shop", "restored", "kept")["kept"] == f"database {kept}"
    assert live.ask("SELECT * FROM kept_2.orders").strip() == "0"


def test_reports_a_view_that_cannot_be_created(begin: Begin, live: Server) -> None:
    backup = begin("backup")
    backup.ask("CREATE DATABASE shop; USE shop; CREATE TABLE a (id INT); CREATE TABLE b (id INT)")
    backup.ask("USE shop; CREATE VIEW v AS SELECT * FROM shop.b; DROP TABLE b")
    live.ask("CREATE DATABASE shop")
    load_copy(backup, "shop", [], "restored", print)
    assert exchange("shop", "restored", "kept")["missing"] == ["view v"]


def test_swaps_many_tables_in_one_statement(live: Server) -> None:
    live.ask("CREATE DATABASE shop; CREATE DATABASE restored")
    names = [f"a_table_with_a_name_as_long_as_those_of_magento_are_{number}" for number in range(900)]
    live.ask("".join(f"CREATE TABLE restored.{name} (id INT) ENGINE=MEMORY;" for name in names))
    assert exchange("shop", "restored", "kept")["tables"] == 900


def test_a_copy_that_lacks_rows_is_refused_and_removed(
    begin: Begin, live: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    backup = begin("backup")
    backup.ask(
        "CREATE DATABASE shop; CREATE TABLE shop.sale (id INT PRIMARY KEY); INSERT INTO shop.sale VALUES (1), (2)"
    )
    monkeypatch.setattr(module, "DUMP", (*module.DUMP, "--where=id = 1"))
    with pytest.raises(AgentError, match="sale has 1 rows instead of 2"):
        load_copy(backup, "shop", (), "copy", print)
    assert "copy" not in live.ask("SHOW DATABASES")
