# SPDX-License-Identifier: GPL-3.0-or-later
"""Sanitizing covers every kind of table that can hold personal data."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.databases.conftest import Begin, Scratch
from trivet.changes.sync.exchange import Contents, contents_query, exchange
from trivet.changes.sync.prefix import with_prefixes
from trivet.changes.sync.preserved_data import settings_sql
from trivet.changes.sync.sanitize import check_addresses, sanitize, schema_of
from trivet.changes.sync.schema import broken_views
from trivet.changes.sync.target import TargetDatabase
from trivet.errors import InputError
from trivet.release.project.check import cleaning_rules
from trivet.release.project.cleaning import preset

PEOPLE = """
CREATE DATABASE data; USE data;
CREATE TABLE history (id INT PRIMARY KEY, email VARCHAR(99)) WITH SYSTEM VERSIONING;
CREATE TABLE visits (id INT PRIMARY KEY, email VARCHAR(99), since TIMESTAMP(6) GENERATED ALWAYS AS ROW START,
 until TIMESTAMP(6) GENERATED ALWAYS AS ROW END, PERIOD FOR SYSTEM_TIME (since, until)) WITH SYSTEM VERSIONING;
CREATE TABLE search (id INT PRIMARY KEY, email VARCHAR(99)) ENGINE=MyISAM;
CREATE TABLE tmp (id INT PRIMARY KEY, email VARCHAR(99)) ENGINE=MEMORY;
CREATE SEQUENCE numbers;
"""
TABLES = ("history", "visits", "search", "tmp")
RULES = """
tables:
  history: {columns: {email: email}}
  visits: truncate
  search: {columns: {email: email}}
  tmp: {columns: {email: email}}
"""


def test_no_address_is_left_in_any_table(begin: Begin, tmp_path: Path) -> None:
    server = begin("scratch")
    server.ask(PEOPLE)
    for table in TABLES:
        server.ask(f"INSERT INTO data.{table} (id, email) VALUES (1, 'ben.real@customer.de')")
    (tmp_path / ".trivet").mkdir()
    (tmp_path / ".trivet" / "cleaning.yaml").write_text(RULES)
    rules = cleaning_rules(tmp_path)
    assert rules is not None
    with pytest.raises(InputError) as refused:
        check_addresses(Scratch(server), "data", rules)
    assert all(f"{table}.email" in refused.value.message for table in TABLES)
    sanitize(Scratch(server), "data", rules, print)
    check_addresses(Scratch(server), "data", rules)
    # This dump is what the target would receive.
    assert "ben.real" not in server.dumped("data")


def test_swaps_every_kind_of_table(begin: Begin) -> None:
    server = begin("target")
    server.ask(PEOPLE)
    server.ask(
        "CREATE DATABASE away; CREATE DATABASE serving; CREATE TABLE serving.old (id INT) WITH SYSTEM VERSIONING"
    )
    old, new = (Contents.read(server.ask(contents_query(name))) for name in ("serving", "data"))
    server.ask(exchange("serving", old, "away", new.tables, "data"))
    assert set(server.ask("SHOW TABLES FROM serving").split()) == {*TABLES, "numbers"}
    assert server.ask("SHOW TABLES FROM away").split() == ["old"]


def test_broken_view_in_the_target_does_not_block_the_swap(begin: Begin) -> None:
    server = begin("target")
    server.ask("CREATE DATABASE shop; USE shop; CREATE TABLE a (id INT); CREATE TABLE b (id INT)")
    server.ask("USE shop; CREATE VIEW good AS SELECT * FROM a; CREATE VIEW broken AS SELECT * FROM b; DROP TABLE b")
    assert server.ask(broken_views("shop")).split() == ["broken"]
    target = TargetDatabase(Scratch(server), "shop")
    target.load([b"CREATE TABLE new (id INT) WITH SYSTEM VERSIONING; CREATE SEQUENCE numbers;"])
    target.exchange("")
    assert server.ask("SHOW TABLES FROM shop").split() == ["new", "numbers"]
    target.undo_swap()
    assert server.ask("SHOW TABLES FROM shop").split() == ["a", "good"]


@pytest.mark.parametrize("prefixes", [("m2_",), ("mg",), ("", "de_"), ("a_", "b_")])
def test_the_preset_follows_the_table_prefix(begin: Begin, prefixes: tuple[str, ...]) -> None:
    server = begin("scratch")
    server.ask("CREATE DATABASE data; CREATE TABLE data.old_core_config_data (id INT)")
    for prefix in prefixes:
        server.ask(
            f"USE data; CREATE TABLE {prefix}store (id INT);"
            f"CREATE TABLE {prefix}core_config_data (scope TEXT, scope_id INT, path TEXT, value TEXT);"
            f"CREATE TABLE {prefix}customer_entity (entity_id INT PRIMARY KEY, email VARCHAR(99));"
            f"INSERT INTO {prefix}customer_entity VALUES (1, 'ben.real@customer.de')"
        )
    schema = schema_of(Scratch(server), "data")
    rules = with_prefixes(preset("magento"), schema)
    sanitize(Scratch(server), "data", rules, print)
    check_addresses(Scratch(server), "data", rules)
    server.ask(f"USE data; {settings_sql(rules.settings, 'https://staging.example/', schema)}")
    for prefix in prefixes:
        assert f"{prefix}core_config_data" in rules.kept
        assert "https://staging.example/" in server.ask(f"SELECT value FROM data.{prefix}core_config_data")


def test_a_preset_that_matches_no_table_is_an_error(begin: Begin) -> None:
    server = begin("scratch")
    server.ask(PEOPLE)
    with pytest.raises(InputError, match="no rule matches"):
        sanitize(Scratch(server), "data", preset("magento"), print)
