# SPDX-License-Identifier: GPL-3.0-or-later
"""A shop's database comes from elsewhere, with its keys and domains. The node is this machine."""

from __future__ import annotations

import base64
import io
import json
import shlex
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from tests.databases.conftest import Begin, Scratch, Server
from tests.unit.environments import environment
from tests.unit.sync.test_keys import FIRST, SEALED, SECOND
from trivet.api import magento
from trivet.api.dumps import without_definers
from trivet.api.inside import Inside
from trivet.api.load import Load
from trivet.api.upload import Uploaded, upload
from trivet.changes.sync.foreign import ForeignDump
from trivet.changes.sync.target import TargetDatabase
from trivet.errors import InputError, RemoteError
from trivet.machines.inside import application as inside
from trivet.machines.remote import NodeCommand
from trivet.node.services.application.shell import CLIENTS

OLD = r"""
CREATE DATABASE main; USE main;
CREATE TABLE sale (id INT PRIMARY KEY, note BLOB);
CREATE TABLE item (id INT PRIMARY KEY, CONSTRAINT of_sale FOREIGN KEY (id) REFERENCES sale (id));
CREATE TABLE `old log` (id INT) ENGINE=MyISAM ROW_FORMAT=FIXED COMMENT ' ROW_FORMAT=FIXED';
CREATE TABLE visit (id INT) ENGINE=Aria TRANSACTIONAL=1;
INSERT INTO sale VALUES (1, '\nUSE `main`;\n) ENGINE=MyISAM utf8mb4_0900_ai_ci'), (2, x'00ff0d0a5c27');
CREATE TRIGGER logged AFTER INSERT ON sale FOR EACH ROW INSERT INTO `old log` VALUES (NEW.id);
CREATE FUNCTION twice (n INT) RETURNS INT DETERMINISTIC RETURN 2 * n;
CREATE VIEW stock AS SELECT twice(id) AS n FROM sale;
ALTER DATABASE main COLLATE utf8mb4_bin;
"""


@dataclass
class Shop:
    """An application with a database of its own."""

    server: Server
    inside: Inside

    def dump(self, *options: str) -> bytes:
        """That of the old shop."""
        words = ["mariadb-dump", "--no-defaults", "-uroot", f"--socket={self.server.socket}", "--routines"]
        return subprocess.run([*words, *options, "main"], capture_output=True, check=True).stdout

    def replace(self, lines: Iterator[bytes]) -> None:
        """Have a dump in the place of the database."""
        fitted = without_definers(ForeignDump("old.sql").fitted(lines))
        load = Load(self.inside, "database", "old.sql", replace=True)
        load.put_in_place(TargetDatabase(Scratch(self.server), "shop"), fitted, lambda: None)

    def state(self) -> str:
        """All that a failed load must leave as it is."""
        return self.server.dumped("shop", "--hex-blob") + self.server.ask("SHOW DATABASES; SELECT Db FROM mysql.db")


@pytest.fixture
def shop(begin: Begin, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shop:
    server = begin("node")
    server.ask("CREATE DATABASE shop; CREATE USER app@localhost; GRANT ALL ON shop.* TO app@localhost")

    def command(_node: object, words: list[str], **_options: object) -> NodeCommand:
        rest = words[words.index("--") + 1 :]
        if words[2] == "database":
            program, *options = CLIENTS[words[3]]
            rest = [program, "--no-defaults", "-uapp", f"--socket={server.socket}", *options, *rest, "shop"]
        return NodeCommand(("env", "-C", str(tmp_path), "sh", "-c", shlex.join(rest)))

    monkeypatch.setattr(inside, "node_command", command)
    given = replace(environment(), domains=("new.test",))
    relationships = {"database": {"scheme": "mysql", "path": "shop", "username": "app"}}
    return Shop(server, Inside(given, given.nodes[0], "shop-0", {}, relationships))


def test_a_dump_takes_the_place_of_the_database_whole_or_not_at_all(shop: Shop) -> None:
    ask = shop.server.ask
    ask(f"{OLD} CREATE TABLE shop.installed (id INT)")
    # As ece-tools calls it, and with all that names the old database.
    for options in (("--single-transaction", "--no-autocommit", "--quick"), ("--add-drop-database", "--databases")):
        shop.replace(io.BytesIO(shop.dump(*options)))
        assert ask("SHOW TABLES FROM shop") == ask("SHOW TABLES FROM main")
        assert ask("SELECT HEX(note) FROM shop.sale") == ask("SELECT HEX(note) FROM main.sale")
        used = "INSERT INTO sale VALUES (7, ''); INSERT INTO item VALUES (7); SELECT MAX(n), id FROM stock, `old log`"
        assert shop.inside.ask("database", used).split() == ["14", "7"]
    before = shop.state()
    assert before.count("\n) ENGINE=InnoDB") == 4 and "COMMENT=' ROW_FORMAT=FIXED'" in before
    assert "`root`" not in before and "__" not in before

    whole = shop.dump()
    with pytest.raises(InputError, match=r"old\.sql is cut off"):
        shop.replace(io.BytesIO(whole[: whole.index(b"INSERT INTO `sale`") + 30]))
    with pytest.raises(RemoteError, match=rf"old\.sql: .* at line {len(whole.splitlines()) + 1}: DROP command denied"):
        shop.replace(io.BytesIO(whole + b"DROP TABLE main.item;\n"))

    def broken_off() -> Iterator[bytes]:
        yield from whole.splitlines(keepends=True)[:60]
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        shop.replace(broken_off())
    assert shop.state() == before

    of_mysql = b"CREATE TABLE k (a VARCHAR(9) PRIMARY KEY) COLLATE=utf8mb4_0900_ai_ci;\n"
    of_mysql += b"INSERT INTO k VALUES ('a'), ('a '), (x'f09f9880'), (x'f09f9881');\n"
    assert Load(shop.inside, "database", "k.sql").run(io.BytesIO(of_mysql), lambda _count: None).tables == 1


def test_keys_and_domains_follow(shop: Shop, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    routes = json.dumps({"https://*.new.test/": {}}).encode()
    monkeypatch.setenv("MAGENTO_CLOUD_ROUTES", base64.b64encode(routes).decode())
    with pytest.raises(InputError, match="it is no Magento's"):
        magento.domains(shop.inside)
    shop.server.ask(f"""
        CREATE TABLE shop.m2_core_config_data (config_id SERIAL, scope TEXT, scope_id INT, path TEXT, value TEXT);
        INSERT INTO shop.m2_core_config_data (scope, scope_id, path, value) VALUES
          ('default', 0, 'payment/a', '{SEALED[0]}'), ('default', 0, 'payment/b', '{SEALED[1]}'),
          ('default', 0, 'web/cookie/cookie_domain', '.old.test'), ('default', 0, 'web/secure/base_static_url', NULL),
          ('default', 0, 'web/secure/base_link_url', '{{{{secure_base_url}}}}'),
          ('default', 0, 'web/secure/base_url', 'https://Old.test:8443/it''s/old.test/'),
          ('stores', 2, 'web/secure/base_url', 'https://de.old.test/')""")
    before = shop.state()
    for pair, why in {
        "oldx.test=de.new.test": "did you mean `old.test`",
        "old.test=other.test": "does not answer to other.test",
        "https://old.test/=new.test": "is not OLD=NEW",
        "de.old.test=de.new.test": "two new names",
    }.items():
        with pytest.raises(InputError, match=why):
            magento.domains(shop.inside, ["de.old.test=new.test", pair])
    assert shop.state() == before
    magento.domains(shop.inside, ["old.test=new.test"])
    assert [(item.was, item.elsewhere) for item in magento.domains(shop.inside, ["old.test=new.test"])] == [
        ("{{secure_base_url}}", False),
        ("https://new.test/it's/old.test/", False),
        ("https://de.old.test/", True),
    ]

    vault: list[str] = []
    monkeypatch.setattr(magento, "set_variable", lambda _where, _name, value, **_options: vault.append(value))
    file, installed = tmp_path / magento.FILE, f"<?php return ['crypt' => ['key' => '{'0' * 32}']];"
    file.parent.mkdir(parents=True)
    file.write_text(installed)
    file.chmod(0o640)
    assert magento.check_keys(shop.inside).unreadable == ("payment/a (default 0)", "payment/b (default 0)")
    with pytest.raises(InputError, match="do not open 2 of 2"):
        magento.exchange_keys(shop.inside, [SECOND, FIRST], force=False)
    assert file.read_text() == installed and not vault
    done = magento.exchange_keys(shop.inside, [FIRST, SECOND], force=False)
    assert (tmp_path / done.kept).read_text() == installed and file.stat().st_mode & 0o777 == 0o640
    assert magento.check_keys(shop.inside) == magento.Keys(2, 2) and vault == [f"{FIRST}\n{SECOND}"]
    assert not magento.exchange_keys(shop.inside, [FIRST, SECOND], force=False).kept
    with pytest.raises(InputError, match="such as payment/b"):
        magento.exchange_keys(shop.inside, [FIRST], force=False)


def test_media_are_sent_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Debian's MariaDB server brings rsync with it."""
    source, target = tmp_path / "-old: shop", tmp_path / "a $mount"
    names = ["a b", "-e", "two\nlines", "Ünö [1]*", "latin\udce4", "'\"\\$(id)", "x" * 255, "sub/cache/kept"]
    for name in (*names, "cache/left"):
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        (source / name).write_text("one")
    target.mkdir()
    (target / "theirs").touch()

    def command(_node: object, words: list[str], **_options: object) -> NodeCommand:
        login = 'read -r password; echo Welcome; eval "$0"'
        return NodeCommand(("bash", "-c", login, shlex.join(words[words.index("--") + 1 :])), b"for sudo\n")

    monkeypatch.setattr(inside, "node_command", command)
    monkeypatch.setattr(inside, "HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    there = Inside(environment(), environment().nodes[0], "shop-0", {target.name: True}, {})

    def again() -> Uploaded:
        return upload(there, target.name, Path(source.name), ["/cache"], str)

    assert [again(), again()] == [Uploaded(8, 8), Uploaded(8, 0)]
    assert {str(path.relative_to(target)) for path in target.rglob("*") if path.is_file()} == {*names, "theirs"}
    (source / "a b").write_text("two")
    assert again() == Uploaded(8, 1) and (target / "a b").read_text() == "two"
    away = NodeCommand(("sh", "-c", "echo Connection refused >&2; exit 255", ""))
    monkeypatch.setattr(inside, "node_command", lambda *_words, **_options: away)
    with pytest.raises(RemoteError, match="of node-1: Connection refused"):
        again()
