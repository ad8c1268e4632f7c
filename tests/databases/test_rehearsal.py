# SPDX-License-Identifier: GPL-3.0-or-later
"""Determine a statement's effect on a copy of its table, using a real server. The live table stays unchanged."""

from __future__ import annotations

import tempfile
from pathlib import Path

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.application.sql import Database, script
from trivet.node.services.application.upgrade import rehearsal
from trivet.node.services.application.upgrade.pending import Statement

TABLE = """(id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40) COMMENT 'it''s,\\n`x`', data BLOB, parent INT,
  FOREIGN KEY (parent) REFERENCES parent (id))"""
CHANGES = {
    "ADD COLUMN note TEXT NULL COMMENT 'is NOT NULL; \\\\! größer'": ("adds the column note", True),
    "ADD COLUMN n INT NOT NULL DEFAULT 0, ADD INDEX by_n (n)": ("adds the column n, the key by_n", True),
    "ADD COLUMN settings JSON NULL": ("adds the column settings", True),
    "ADD COLUMN n INT NOT NULL COMMENT 'no DEFAULT 1'": ("adds the column n, which may reject rows", False),
    "ADD CONSTRAINT one UNIQUE KEY (name)": ("adds the key one, which may reject rows", False),
    "ADD CONSTRAINT up FOREIGN KEY (id) REFERENCES parent (id)": ("adds the key up, which may reject rows", False),
    "MODIFY COLUMN name VARCHAR(20)": ("changes or drops the column name", False),
    "ADD COLUMN more BLOB, DROP COLUMN data": ("changes or drops the column data", False),
    "DEFAULT CHARSET=ascii": ("changes or drops the column name, its options", False),
    "MODIFY COLUMN data BLOB NULL": None,
}


@pytest.fixture
def live(begin):
    server = begin("live")
    server.ask("CREATE DATABASE shop; CREATE TABLE shop.parent (id INT PRIMARY KEY)")
    return Database("shop", "root", f"[client]\nuser=root\nsocket={server.socket}\ndefault-character-set=utf8mb4\n")


@pytest.fixture
def folder():
    """A path that is short enough for a socket. The rehearsal must remove it."""
    with tempfile.TemporaryDirectory() as parent:
        yield Path(parent) / "rehearsal"
        assert not any(Path(parent).iterdir())


def fill(live, table, rows=3):
    live.ask(f"CREATE TABLE {table} {TABLE}; INSERT {table} (name, data) SELECT seq, 0xFF00 FROM seq_1_to_{rows}")


def test_describes_each_change(live, folder):
    tables = [f"t{number}" for number in range(len(CHANGES))]
    for table in (*tables, "old"):
        fill(live, table)
    statements = [Statement(table, f"ALTER TABLE {table} {text}") for table, text in zip(tables, CHANGES, strict=True)]
    statements += [Statement("ne`w", f"CREATE TABLE `ne``w` {TABLE}"), Statement("old", "DROP TABLE old")]
    before = live.dump([], "--skip-comments")
    changes = rehearsal.rehearse(statements, live, folder)
    assert [(one.effect.words, one.effect.only_adds) for one in changes] == [
        *((f"{table} {want[0]}", want[1]) for table, want in zip(tables, CHANGES.values(), strict=True) if want),
        ("table ne`w is created", True),
        ("table old is dropped", False),
    ]
    assert live.dump([], "--skip-comments") == before
    assert changes[0].statement.text.endswith("ALGORITHM=INSTANT")
    live.ask(script([one.statement.text for one in changes if one.effect.only_adds]))
    assert live.ask("SHOW FULL COLUMNS FROM t0 LIKE 'note'").endswith("\tis NOT NULL; \\! größer\n")


def test_duration_scales_with_rows_only_if_they_are_read(live, folder, monkeypatch):
    fill(live, "large", 10_000)
    live.ask("ANALYZE TABLE large")
    timed = rehearsal._time_statement
    monkeypatch.setattr(rehearsal, "SAMPLE_ROWS", 100)
    monkeypatch.setattr(rehearsal, "_time_statement", lambda *words: timed(*words) and 1.0)
    statements = [Statement("large", f"ALTER TABLE large ADD {text}") for text in ("COLUMN n INT", "INDEX (n)")]
    column, key = rehearsal.rehearse(statements, live, folder)
    assert (column.seconds, key.seconds) == (1.0, pytest.approx(200, rel=0.3))
    with pytest.raises(AgentError, match=r"the change to large failed on a test copy: .*Duplicate entry"):
        rehearsal.rehearse([Statement("large", "ALTER TABLE large ADD UNIQUE (data(2))")], live, folder)


def test_a_key_that_is_dropped_and_added_again_is_no_change(live, folder):
    for table in ("same", "changed", "larger"):
        live.ask(f"CREATE TABLE {table} (id INT, CONSTRAINT {table}_up FOREIGN KEY (id) REFERENCES parent (id))")
    statements = [Statement(table, f"ALTER TABLE {table} DROP FOREIGN KEY {table}_up") for table in ("same", "changed")]
    for table, action in (("same", ""), ("changed", "ON DELETE CASCADE")):
        key = f"CONSTRAINT {table}_up FOREIGN KEY (id) REFERENCES parent (id) {action}"
        statements.append(Statement(table, f"ALTER TABLE {table} MODIFY id INT NULL, ADD {key}"))
    statements.append(Statement("larger", "ALTER TABLE larger ADD COLUMN note TEXT"))
    changes = rehearsal.rehearse(statements, live, folder)
    assert [one.statement.table for one in changes] == ["changed", "changed", "larger"]
