# SPDX-License-Identifier: GPL-3.0-or-later
"""The inventory cache is invalidated whenever the listing could change, and only then."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from trivet.errors import InputError
from trivet.machines.ansible import inventory as inventories
from trivet.machines.ansible import inventory_cache
from trivet.machines.ansible.secrets import write_vault
from trivet.machines.ansible.settings import vault_password_file
from trivet.paths import cache_directory

pytestmark = pytest.mark.slow

HOSTS = "trivet_nodes:\n  hosts:\n    shop-1: {ansible_host: '%s', colour: red}\n"


class Inventory:
    """A one-host inventory that counts how often Ansible lists it."""

    def __init__(self, home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.folder, self.asked = home / "shop", 0
        (self.folder / "group_vars" / "all").mkdir(parents=True)
        self.write("hosts.yml", HOSTS % "192.0.2.11")
        listed = inventories._run_listing

        def counted(path: Path, environment: dict[str, str]) -> str:
            self.asked += 1
            return listed(path, environment)

        monkeypatch.setattr(inventories, "_run_listing", counted)

    def write(self, name: str, text: str) -> Path:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def host(self, source: str = "") -> dict[str, object]:
        return dict(inventories.inventory_listing(self.folder / source)["_meta"]["hostvars"]["shop-1"])

    def keep(self, source: str = "") -> None:
        """Warm the cache. Ansible's first run may write bytecode files."""
        for _ in range(3):
            time.sleep(0.05)
            before = self.asked
            self.host(source)
            if self.asked == before:
                return
        raise AssertionError("it is not cached")


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Inventory:
    monkeypatch.setenv("HOME", str(tmp_path))
    for name in ("ANSIBLE_CONFIG", "XDG_CACHE_HOME", "XDG_CONFIG_HOME", "TRIVET_VAULT_PASSWORD_FILE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(inventory_cache, "MIN_FILE_AGE_SECONDS", 0.02)
    return Inventory(tmp_path, monkeypatch)


def test_detects_an_edit_with_the_same_size_and_mtime(shop: Inventory) -> None:
    shop.keep()
    before = (shop.folder / "hosts.yml").stat()
    os.utime(shop.write("hosts.yml", HOSTS % "192.0.2.12"), ns=(before.st_atime_ns, before.st_mtime_ns))
    assert shop.host()["ansible_host"] == "192.0.2.12"


@pytest.mark.parametrize("source", ["", "hosts.yml"], ids=["folder", "file"])
def test_detects_a_new_variables_file(shop: Inventory, source: str) -> None:
    shop.keep(source)
    shop.write("host_vars/shop-1.yml", "colour: blue\n")
    assert shop.host(source)["colour"] == "blue"


@pytest.mark.parametrize(
    "change",
    [
        lambda home, _patch: (home / "ansible.cfg").write_text("[defaults]\nremote_port = 2222\n"),
        lambda _home, patch: patch.setenv("ANSIBLE_REMOTE_PORT", "2222"),
    ],
    ids=["file", "variable"],
)
def test_detects_changed_ansible_settings(
    shop: Inventory, change: Callable[[Path, pytest.MonkeyPatch], object], monkeypatch: pytest.MonkeyPatch
) -> None:
    shop.keep()
    change(shop.folder.parent, monkeypatch)
    assert shop.host()["ansible_port"] == 2222


def test_never_caches_a_lookup_result(shop: Inventory, monkeypatch: pytest.MonkeyPatch) -> None:
    shop.write("hosts.yml", HOSTS % '{{ lookup("env", "WHERE") }}')
    for where in ("one", "one", "other"):
        time.sleep(0.05)
        monkeypatch.setenv("WHERE", where)
        assert shop.host()["ansible_host"] == where
    assert shop.asked == 3


def test_never_caches_the_output_of_a_program(shop: Inventory, monkeypatch: pytest.MonkeyPatch) -> None:
    program = shop.write("../password", "#!/bin/sh\necho word\n")
    program.chmod(0o755)
    monkeypatch.setenv("TRIVET_VAULT_PASSWORD_FILE", str(program))
    with pytest.raises(AssertionError, match="not cached"):
        shop.keep()


def test_does_not_cache_a_recently_modified_file(shop: Inventory, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(inventory_cache, "MIN_FILE_AGE_SECONDS", 600)
    with pytest.raises(AssertionError, match="not cached"):
        shop.keep()


def test_encrypts_the_cache_with_the_vault_password(shop: Inventory) -> None:
    write_vault(shop.folder / "group_vars/all/secrets.yml", {"trivet_secrets": {"redis_password": "open-sesame"}})
    shop.keep()
    assert "open-sesame" in str(shop.host())
    (file,) = (cache_directory() / "listings").iterdir()
    assert file.stat().st_mode & 0o777 == 0o600 and b"sesame" not in file.read_bytes()
    vault_password_file().write_text("another\n")
    with pytest.raises(InputError, match="cannot be read"):
        shop.host()


@pytest.mark.parametrize("length", [0, 5, 100])
def test_ignores_a_truncated_cache(shop: Inventory, length: int) -> None:
    shop.keep()
    (file,) = (cache_directory() / "listings").iterdir()
    os.truncate(file, length)
    assert shop.host()["colour"] == "red"
