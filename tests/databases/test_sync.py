# SPDX-License-Identifier: GPL-3.0-or-later
"""A full sync of special kinds of tables. Source, scratch and target are databases of one server."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.databases.conftest import Begin, Scratch
from tests.scratch.test_sync import Here, World
from trivet.changes.sync import run as sync
from trivet.node.specs.registry import terms_of

SHOP = """
CREATE TABLE visits (id INT PRIMARY KEY, email VARCHAR(99)) WITH SYSTEM VERSIONING;
INSERT INTO visits VALUES (1, 'ben.real@customer.de'); UPDATE visits SET email = 'ben.other@customer.de';
CREATE TABLE search (id INT PRIMARY KEY, email VARCHAR(99)) ENGINE=MyISAM;
INSERT INTO search VALUES (1, 'ben.real@customer.de');
CREATE SEQUENCE numbers;
CREATE TABLE gone (id INT); CREATE VIEW broken AS SELECT * FROM gone; DROP TABLE gone;
CREATE VIEW good AS SELECT id FROM visits;
"""
RULES = "tables: {visits: {columns: {email: email}}, search: {columns: {email: email}}}"


def test_copies_everything_except_addresses(
    begin: Begin, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    server = Scratch(begin("server"))

    @contextmanager
    def same(*_words: object, **_options: object) -> Iterator[Scratch]:
        yield server

    monkeypatch.setattr(sync, "scratch_database", same)
    server.sql("CREATE DATABASE production; CREATE DATABASE staging")
    server.sql(SHOP, "production")
    production, staging = (
        Here(server, name, SimpleNamespace(name=name, domain=f"{name}.de", terms=terms_of({}), database_source=None))
        for name in ("production", "staging")
    )
    world = World(production, staging, tmp_path)
    world.sync(RULES)
    assert world.rows("SHOW TABLES") == ["good", "numbers", "search", "visits"]
    assert world.rows("SELECT COUNT(*) FROM visits FOR SYSTEM_TIME ALL") == ["1"]
    assert "customer.de" not in world.dumped()
    assert "skipping the view broken" in capsys.readouterr().out
