# SPDX-License-Identifier: GPL-3.0-or-later
"""Transferring files and dumps to and from a node, which this machine simulates."""

from __future__ import annotations

import io
import shlex
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from tests.unit.environments import environment
from trivet.changes.sync.email_scan import has_address_in_name
from trivet.errors import InputError, RemoteError
from trivet.machines.app_access import application as inside
from trivet.machines.app_access.application import ApplicationClient
from trivet.machines.remote import NodeCommand
from trivet.operations.upload import UploadResult, upload


def on_a_node(words: list[str]) -> NodeCommand:
    """Wrap a command like an SSH login with a banner. All output arrives at once."""
    return NodeCommand(("bash", "-c", 'exec > >(sleep 0.05; cat); echo Welcome; eval "$0"', shlex.join(words)))


@pytest.fixture
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ApplicationClient:
    """Return an application whose mount ``media`` is a local directory, accessed without SSH."""
    (tmp_path / "node" / "media" / "sub").mkdir(parents=True)
    (tmp_path / "node" / "media" / "sub" / "a b.txt").write_text("from there")
    monkeypatch.setattr(inside, "HOME", str(tmp_path / "node"))

    def command(_node: object, words: list[str], *, terminal: bool) -> NodeCommand:
        assert not terminal
        return on_a_node(words[words.index("--") + 1 :])

    monkeypatch.setattr(inside, "node_command", command)
    endpoints: dict[str, dict[str, Any]] = {name: {"scheme": "mysql"} for name in ("database", "database-slave")}
    given = environment()
    return ApplicationClient(
        given, given.nodes[0], "shop-0-0", {"media": True}, {**endpoints, "redis": {"scheme": "redis"}}
    )


def test_downloads_and_uploads_a_mount(here: ApplicationClient, tmp_path: Path) -> None:
    names: list[str] = []
    assert here.download("media", tmp_path / "down", (), names.append) == 1
    assert (tmp_path / "down" / "sub" / "a b.txt").read_text() == "from there"
    assert names == ["sub/a b.txt"]
    (tmp_path / "down" / "new").write_text("from here")
    assert here.upload("media/", tmp_path / "down", names.append) == 2
    assert (tmp_path / "node" / "media" / "new").read_text() == "from here"
    assert here.download("media", tmp_path / "less", ("sub",), names.append) == 1


def test_skips_excluded_files(here: ApplicationClient, tmp_path: Path) -> None:
    source, target = tmp_path / "node" / "media", tmp_path / "other"
    target.mkdir()
    for name in ("customer/id.jpg", "sub/customer/kept", "jo@shop.de.txt", "logo@2x.png"):
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        (source / name).write_text(name)
    other = SimpleNamespace(mount_path=lambda _path: str(target), shell=here.shell, node=here.node)
    number = here.copy_mount("media", other, ["./customer"], lambda name: not has_address_in_name(name, ()))
    found = {path.relative_to(target).as_posix() for path in target.rglob("*") if path.is_file()}
    assert found == {"sub/a b.txt", "sub/customer/kept", "logo@2x.png"} and number == 3
    target.rename(tmp_path / "gone")
    with pytest.raises(RemoteError, match=r"other of node-1: .*No such file or directory"):
        here.copy_mount("media", other, [], lambda _name: True)


def test_failed_command_reports_its_output(here: ApplicationClient) -> None:
    said: list[str] = []
    here.run("echo done", said.append)
    with pytest.raises(RemoteError, match=r"`false` on node-1: failed without output \(exit code 1\)"):
        here.run("false", said.append)
    assert said == ["done"]


def test_sql_stops_at_the_first_failed_statement(
    here: ApplicationClient, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    client = NodeCommand(("sh", "-c", f"head -c 3 >{tmp_path}/taken; echo ERROR 1064 at line 1 >&2; exit 1"))
    monkeypatch.setattr(inside, "node_command", lambda *_words, **_options: client)
    with pytest.raises(RemoteError, match="the database database of node-1: ERROR 1064"):
        here.load("database", (b"abc" for _ in range(1_000_000)))
    assert (tmp_path / "taken").read_text() == "abc"


@pytest.mark.parametrize("name", ["app/etc", "/app/app/etc", "app/etc/", "/app/etc"])
def test_accepts_relative_and_absolute_mount_paths(name: str) -> None:
    given = environment()
    found = ApplicationClient(given, given.nodes[0], "shop-0-0", {"app/etc": True, "etc": True}, {})
    assert found.mount_path(name) == ("/app/etc" if name == "/app/etc" else "/app/app/etc")


def test_failed_transfer_reports_the_nodes_error(
    here: ApplicationClient, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    failing = on_a_node(["sh", "-c", "echo Connection refused >&2; exit 255"])
    monkeypatch.setattr(inside, "node_command", lambda *_words, **_options: failing)
    with pytest.raises(RemoteError, match="media of node-1: Connection refused"):
        here.download("media", tmp_path / "down", (), str)
    with pytest.raises(RemoteError, match="media of node-1: Connection refused"):
        here.upload("media", tmp_path / "node", str)
    with pytest.raises(RemoteError, match="dump of database on node-1: Connection refused"):
        here.dump("database", io.BytesIO(), lambda _count: None)


def test_rejects_a_missing_path_before_the_transfer(here: ApplicationClient, tmp_path: Path) -> None:
    with pytest.raises(InputError, match="no mount src; it has media"):
        here.download("src", tmp_path, (), str)
    with pytest.raises(InputError, match="is not a directory"):
        here.upload("media", tmp_path / "none", str)
    with pytest.raises(InputError, match="no database redis; it has database, database-slave"):
        here.client("redis", terminal=False)


def test_dump_does_not_read_from_the_writer(here: ApplicationClient, monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[list[str]] = []

    def command(_node: object, words: list[str], **_options: object) -> NodeCommand:
        asked.append(words)
        return on_a_node(["echo", "dumped"])

    monkeypatch.setattr(inside, "node_command", command)
    target = io.BytesIO()
    here.dump("database", target, lambda _count: None)
    assert target.getvalue() == b"dumped\n" and asked[0][2:5] == ["database", "dump", "database-slave"]


def test_sends_all_files_without_rsync(
    here: ApplicationClient, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("trivet.operations.upload.SERVER", "no-such-rsync")
    (tmp_path / "up").mkdir()
    (tmp_path / "up" / "a").touch()
    assert upload(here, "media", tmp_path / "up", (), str) == UploadResult(1, 1)
    with pytest.raises(InputError, match="--exclude requires rsync"):
        upload(here, "media", tmp_path / "up", ["a"], str)
