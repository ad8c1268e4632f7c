# SPDX-License-Identifier: GPL-3.0-or-later
"""Migrate a shop's encryption keys, domains and media. This machine acts as the node."""

from __future__ import annotations

import base64
import json
import shlex
from pathlib import Path

import pytest

from tests.databases.conftest import Begin
from tests.databases.shop import Shop
from tests.unit.environments import environment
from tests.unit.sync.test_keys import FIRST, SEALED, SECOND
from trivet.errors import InputError, RemoteError
from trivet.machines.app_access import application as inside
from trivet.machines.app_access.application import ApplicationClient
from trivet.machines.remote import NodeCommand
from trivet.operations import magento
from trivet.operations.upload import UploadResult, upload


@pytest.fixture
def shop(begin: Begin, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop.on(begin("node"), tmp_path, monkeypatch)


def test_migrates_keys_and_domains(shop: Shop, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    routes = json.dumps({"https://*.new.test/": {}}).encode()
    monkeypatch.setenv("MAGENTO_CLOUD_ROUTES", base64.b64encode(routes).decode())
    with pytest.raises(InputError, match="it is not a Magento database"):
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
        "old.test=other.test": "other.test is not a domain of",
        "https://old.test/de/=new.test": "must be OLD=NEW",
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
    file, installed = tmp_path / magento.ENV_PHP, f"<?php return ['crypt' => ['key' => '{'0' * 32}']];"
    file.parent.mkdir(parents=True)
    file.write_text(installed)
    file.chmod(0o640)
    assert magento.check_keys(shop.inside).unreadable == ("payment/a (default 0)", "payment/b (default 0)")
    with pytest.raises(InputError, match="cannot decrypt 2 of 2"):
        magento.replace_keys(shop.inside, [SECOND, FIRST], force=False)
    assert file.read_text() == installed and not vault
    done = magento.replace_keys(shop.inside, [FIRST, SECOND], force=False)
    assert (tmp_path / done.kept).read_text() == installed and file.stat().st_mode & 0o777 == 0o640
    assert magento.check_keys(shop.inside) == magento.EncryptionKeys(2, 2) and vault == [f"{FIRST}\n{SECOND}"]
    assert not magento.replace_keys(shop.inside, [FIRST, SECOND], force=False).kept
    with pytest.raises(InputError, match="such as payment/b"):
        magento.replace_keys(shop.inside, [FIRST], force=False)


def test_media_are_sent_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """rsync is installed as a dependency of Debian's MariaDB server."""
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
    client = ApplicationClient(environment(), environment().nodes[0], "shop-0", {target.name: True}, {})

    def again() -> UploadResult:
        return upload(client, target.name, Path(source.name), ["/cache"], str)

    assert [again(), again()] == [UploadResult(8, 8), UploadResult(8, 0)]
    assert {str(path.relative_to(target)) for path in target.rglob("*") if path.is_file()} == {*names, "theirs"}
    (source / "a b").write_text("two")
    assert again() == UploadResult(8, 1) and (target / "a b").read_text() == "two"
    unreachable = NodeCommand(("sh", "-c", "echo Connection refused >&2; exit 255", ""))
    monkeypatch.setattr(inside, "node_command", lambda *_words, **_options: unreachable)
    with pytest.raises(RemoteError, match="on node-1: Connection refused"):
        again()
