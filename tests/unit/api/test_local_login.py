# SPDX-License-Identifier: GPL-3.0-or-later
"""Root's SSH login to a node that is the controller itself."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from tests.unit.environments import environment
from trivet.machines.remote import local
from trivet.model import Node
from trivet.operations import local_login


@pytest.fixture(autouse=True)
def ssh(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Root's SSH directory, which does not exist yet."""
    (tmp_path / "ssh_host_ed25519_key.pub").write_text("ssh-ed25519 HOST1 root@debian\n")
    (tmp_path / "ssh_host_rsa_key.pub").write_text("ssh-rsa HOST2 root@debian\n")
    monkeypatch.setattr(local_login, "HOST_KEYS", tmp_path)
    monkeypatch.setattr(local_login, "SSH_DIRECTORY", tmp_path / ".ssh")
    monkeypatch.setattr(local_login, "is_this_machine", lambda node: True)
    monkeypatch.setattr("os.geteuid", lambda: 0)
    return tmp_path / ".ssh"


def allow(**variables: Any) -> bool:
    return local_login.allow_local_login(replace(environment(1), nodes=(Node("shop-1", 1, "192.0.2.11", variables),)))


def test_creates_a_key_that_works_only_from_the_nodes_address(ssh: Path) -> None:
    assert allow()
    key = " ".join((ssh / "id_ed25519.pub").read_text().split()[:2])
    assert (ssh / "authorized_keys").read_text() == f'from="192.0.2.11" {key} trivet\n'
    assert (ssh / "known_hosts").read_text() == "192.0.2.11 ssh-ed25519 HOST1\n192.0.2.11 ssh-rsa HOST2\n"
    assert [path.stat().st_mode & 0o077 for path in (ssh, ssh / "authorized_keys", ssh / "id_ed25519")] == [0, 0, 0]
    before = {path: path.read_bytes() for path in ssh.iterdir()}
    assert allow()
    assert {path: path.read_bytes() for path in ssh.iterdir()} == before


def test_keeps_existing_keys_and_a_last_line_without_a_newline(ssh: Path) -> None:
    ssh.mkdir()
    (ssh / "id_ed25519").write_text("private")
    (ssh / "id_ed25519.pub").write_text("ssh-ed25519 OWN a comment\n")
    (ssh / "authorized_keys").write_bytes(b"ssh-rsa LAPTOP J\xfcrgen")
    assert allow(ansible_host="198.51.100.7", ansible_port=2222)
    assert (ssh / "id_ed25519").read_text() == "private"
    assert (ssh / "authorized_keys").read_bytes().splitlines() == [
        b"ssh-rsa LAPTOP J\xfcrgen",
        b'from="192.0.2.11,198.51.100.7" ssh-ed25519 OWN trivet',
    ]
    assert (ssh / "known_hosts").read_text().startswith("[198.51.100.7]:2222 ssh-ed25519 HOST1\n")


def test_private_key_without_its_public_file_is_used(ssh: Path) -> None:
    allow()
    authorized = (ssh / "authorized_keys").read_text()
    for name in ("id_ed25519.pub", "authorized_keys"):
        (ssh / name).unlink()
    assert allow()
    assert (ssh / "authorized_keys").read_text() == authorized


@pytest.mark.parametrize("login", [{"ansible_user": "admin"}, {"ansible_ssh_private_key_file": "/keys/shop"}])
def test_changes_nothing_for_an_inventory_with_its_own_login(login: dict[str, str], ssh: Path) -> None:
    assert not allow(**login) and not ssh.exists()


def test_changes_nothing_for_another_user(ssh: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("os.geteuid", lambda: 1000)
    assert not allow() and not ssh.exists()


def test_changes_nothing_on_another_machine(ssh: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(local_login, "is_this_machine", lambda node: False)
    assert not allow() and not ssh.exists()


@pytest.mark.parametrize(
    ("address", "source", "expected"),
    [
        ("192.0.2.11", "192.0.2.11", True),
        ("192.0.2.11", "192.0.2.1", False),
        ("192.0.2.11", None, False),
        ("127.0.0.1", "127.0.0.1", False),
    ],
)
def test_node_is_this_machine_if_it_is_its_own_source_address(
    address: str, source: str | None, expected: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    def connect(_target: tuple[str, int]) -> None:
        if source is None:
            raise OSError("Network is unreachable")

    probe = SimpleNamespace(connect=connect, getsockname=lambda: (source, 40000))
    monkeypatch.setattr(local.socket, "socket", lambda *_: nullcontext(probe))
    assert local.is_this_machine(Node("shop-1", 1, address)) is expected
