# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy data between real databases through a scratch database, as `trivet sync` does.

Source and target are databases of one server. Commands run in its container instead of over SSH.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from trivet.changes.run.tracked_run import TrackedRun
from trivet.changes.sync import run as sync
from trivet.changes.sync.plan import SyncPlan
from trivet.changes.sync.run import _DatabaseSync
from trivet.changes.sync.target import TargetDatabase
from trivet.errors import InputError, TrivetError
from trivet.machines.app_access.application import ApplicationClient, DumpChoice
from trivet.machines.scratch import ScratchDatabase, scratch_database
from trivet.node.specs.registry import terms_of
from trivet.release.project.check import cleaning_rules

RULES = """
like: magento
tables:
  shop_note:
    keep: year > 2020
    columns: {note: text, phone: phone}
addresses: ["press@shop.example.de"]
target:
  after: ["php bin/magento cache:flush"]
"""
SHOP = """
CREATE TABLE customer_entity (entity_id INT AUTO_INCREMENT PRIMARY KEY, website_id INT DEFAULT 1, email VARCHAR(255),
 firstname VARCHAR(255), lastname VARCHAR(255), password_hash VARCHAR(128), dob DATE, UNIQUE (email, website_id));
CREATE TABLE sales_order (entity_id INT AUTO_INCREMENT PRIMARY KEY, customer_id INT, customer_email VARCHAR(128),
 remote_ip VARCHAR(45), grand_total DECIMAL(20,4), FOREIGN KEY (customer_id) REFERENCES customer_entity (entity_id));
CREATE TABLE core_config_data (config_id INT AUTO_INCREMENT PRIMARY KEY, scope VARCHAR(8) DEFAULT 'default',
 scope_id INT DEFAULT 0, path VARCHAR(255), value TEXT, UNIQUE (scope, scope_id, path));
CREATE TABLE admin_user (user_id INT AUTO_INCREMENT PRIMARY KEY, email VARCHAR(128), password VARCHAR(255) NOT NULL);
CREATE TABLE shop_note (id INT AUTO_INCREMENT PRIMARY KEY, year INT, note MEDIUMTEXT, phone VARCHAR(32), raw BLOB);
CREATE VIEW customers AS SELECT entity_id, email FROM customer_entity;
CREATE TRIGGER count_notes AFTER INSERT ON shop_note FOR EACH ROW SET @notes = 1;
"""
PRODUCTION = """
INSERT INTO customer_entity (email, firstname, lastname, password_hash, dob)
 SELECT CONCAT('Jörg.', seq, '@kunden.de'), 'Jörg', 'Müller', 'secret', '1980-01-01' FROM mysql.seq_1_to_2000;
INSERT INTO sales_order (customer_id, customer_email, remote_ip, grand_total)
 SELECT entity_id, email, '203.0.113.9', entity_id FROM customer_entity;
INSERT INTO core_config_data (path, value) VALUES ('web/secure/base_url', 'https://shop.de/'),
 ('payment/stripe/key', 'live'), ('general/store/name', 'Ask boss@shop.de'), ('web/unsecure/base_url', 'x');
INSERT INTO admin_user (email, password) VALUES ('admin@shop.de', 'hash');
INSERT INTO shop_note (year, note, phone) VALUES (2019, 'old@kunden.de', '1'), (2024, 'Jörg.7@kunden.de called', '01'),
 (2024, 'press@shop.example.de, logo@2x.png', ''), (2024, NULL, NULL);
"""
STAGING = """
INSERT INTO core_config_data (config_id, path, value) VALUES (1, 'payment/stripe/key', 'sandbox');
INSERT INTO admin_user (email, password) VALUES ('tester@agency.de', 'known');
INSERT INTO customer_entity (email) VALUES ('only@staging.de');
"""


@dataclass
class Here:
    """A fake application client whose database is on a scratch server."""

    server: ScratchDatabase
    database: str
    environment: Any
    ran: list[str] = field(default_factory=list)
    fails: str = ""

    @property
    def relationships(self) -> dict[str, dict[str, str]]:
        return {"database": {"path": self.database}}

    def query(self, _relationship: str, question: str) -> str:
        return self.server.sql(question, self.database)

    def tables(self, relationship: str) -> tuple[str, ...]:
        return ApplicationClient.tables(self, relationship)

    def dump(self, relationship: str, target: Any, _tell: Callable[[int], None], choice: DumpChoice) -> None:
        options, only = choice.dump_arguments(self, relationship)
        argv = ["mariadb-dump", "--single-transaction", "--hex-blob", *options, self.database, *only]
        target.write(self.server.run(argv).encode())

    def run(self, command: str, _say: Callable[[str], None]) -> None:
        self.ran.append(command)
        if self.fails:
            raise TrivetError(self.fails)


@dataclass
class World:
    """A production shop and a staging shop to sync between."""

    production: Here
    staging: Here
    folder: Path

    def sync(self, rules: str = RULES, backup: Any = None) -> None:
        (self.folder / ".trivet").mkdir(exist_ok=True)
        (self.folder / ".trivet" / "cleaning.yaml").write_text(rules)
        read = cleaning_rules(self.folder)
        assert read is not None
        plan = SyncPlan(self.production, self.staging, "database", read, True, True, (), backup=backup)
        lease = SimpleNamespace(check=lambda: None)
        target = TargetDatabase(self.staging.server, "staging")
        _DatabaseSync(plan, TrackedRun(lease, "", ""), target, print).do()

    def rows(self, question: str) -> list[str]:
        return self.staging.query("database", question).splitlines()

    def dumped(self) -> str:
        return self.staging.server.run(["mariadb-dump", "--skip-comments", "--skip-extended-insert", "staging"])

    def databases(self) -> set[str]:
        return set(self.staging.server.sql("SHOW DATABASES").split())


@pytest.fixture(scope="module")
def server() -> Iterator[ScratchDatabase]:
    with scratch_database(print, label="test-sync") as database:
        yield database


@pytest.fixture
def world(server: ScratchDatabase, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> World:
    """Sanitize on the same server too, because a container for each test would take a minute."""

    @contextmanager
    def same(*_words: object, **_options: object) -> Iterator[ScratchDatabase]:
        server.sql("DROP DATABASE IF EXISTS data; DROP DATABASE IF EXISTS own")
        yield server

    monkeypatch.setattr(sync, "scratch_database", same)
    for name, rows in (("production", PRODUCTION), ("staging", STAGING)):
        server.sql(f"DROP DATABASE IF EXISTS {name}; CREATE DATABASE {name} CHARACTER SET utf8mb4")
        server.sql(SHOP + rows, name)
    production, staging = (
        Here(server, name, SimpleNamespace(name=name, domain=f"{name}.de", terms=terms_of({}), database_source=None))
        for name in ("production", "staging")
    )
    return World(production, staging, tmp_path)


def test_no_address_of_production_gets_to_staging(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    # Sanitize in a separate container, as `trivet sync` does.
    monkeypatch.undo()
    world.sync()
    dump = world.dumped()
    assert "kunden.de" not in dump and "@shop.de" not in dump and "Müller" not in dump and "203.0.113" not in dump
    left = set(re.findall(r"[\w.+-]+@[\w.-]+", dump)) - {"press@shop.example.de", "logo@2x.png", "tester@agency.de"}
    assert left and {address.partition("@")[2] for address in left} - {"localhost"} == {"example.com"}
    # Related rows still match.
    joined = "SELECT COUNT(*) FROM customer_entity c JOIN sales_order o ON o.customer_email = c.email"
    assert world.rows(f"{joined} AND o.customer_id = c.entity_id") == ["2000"]
    assert world.rows("SELECT COUNT(DISTINCT email) FROM customers") == ["2000"]
    assert world.rows("SELECT note FROM shop_note ORDER BY id")[0] == "hidden@example.com called"


def test_syncs_from_a_production_backup(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()
    source, copy = world.production, world.folder / "backup"
    with copy.open("wb") as target:
        source.server.run(["mariadb-backup", "--backup", "--stream=mbstream", "--target-dir=/tmp"], stdout=target)
    source.server.sql("DELETE FROM sales_order", "production")
    monkeypatch.setattr(sync, "Nodes", nullcontext)
    monkeypatch.setattr(sync, "reachable_node", lambda _nodes: None)
    monkeypatch.setattr(sync, "stream_backup", lambda _node, _backup, _part: copy.open("rb"))
    world.sync(backup=SimpleNamespace(id="20261130-140320"))
    assert world.rows("SELECT COUNT(*) FROM sales_order") == ["2000"]
    assert world.rows("SHOW TRIGGERS")[0].startswith("count_notes\t")
    assert world.rows("SELECT COUNT(*) FROM customers") == ["2000"]
    assert "kunden.de" not in world.dumped()


def test_staging_keeps_its_own_settings(world: World) -> None:
    world.sync()
    settings = dict(row.split("\t") for row in world.rows("SELECT path, value FROM core_config_data"))
    assert settings == {
        "web/secure/base_url": "https://staging.de/",
        "web/unsecure/base_url": "https://staging.de/",
        "payment/stripe/key": "sandbox",
        "general/store/name": "Ask hidden@example.com",
    }
    assert world.rows("SELECT email FROM admin_user") == ["tester@agency.de"]
    assert world.rows("SHOW TRIGGERS")[0].startswith("count_notes\t")
    assert world.staging.ran == ["php bin/magento cache:flush"]
    assert not {name for name in world.databases() if "__" in name}


def test_keys_of_production_do_not_get_to_an_empty_staging(world: World) -> None:
    world.staging.server.sql("DROP DATABASE staging; CREATE DATABASE staging")
    world.sync()
    assert "payment/stripe/key" not in world.rows("SELECT path FROM core_config_data")
    assert world.rows("SELECT COUNT(*) FROM admin_user") == ["1"]


def test_failure_leaves_staging_unchanged(world: World) -> None:
    before = world.dumped()
    with pytest.raises(InputError, match=r"still contains e-mail addresses.*shop_note\.note \(2 rows\)"):
        world.sync("like: magento\n")
    assert world.dumped() == before
    world.staging.fails = "the index cannot be built"
    with pytest.raises(TrivetError, match="the index cannot be built"):
        world.sync()
    assert world.dumped() == before and not {name for name in world.databases() if "__" in name}


def test_rule_for_a_missing_table_or_column_is_refused_with_its_location(world: World) -> None:
    text = "tables:\n  customer_entity:\n    columns:\n      email: email\n      fristname: name\n  log: truncate\n"
    with pytest.raises(InputError) as error:
        world.sync(text)
    assert error.value.message.splitlines() == [
        ".trivet/cleaning.yaml:5: tables.customer_entity.columns.fristname: table `customer_entity` has no column"
        " `fristname`; did you mean `firstname`?",
        ".trivet/cleaning.yaml:6: tables.log: the database has no table `log`",
    ]
