# SPDX-License-Identifier: GPL-3.0-or-later
"""Which exports the grid machine stores, sends and records, and which files a media archive contains."""

from __future__ import annotations

import gzip
import io
import re
import subprocess
import tarfile
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from typer.testing import CliRunner

from trivet.api import Exports
from trivet.changes.sync.export import SECRET_PATH, write_mount
from trivet.cli.export import app
from trivet.errors import GridError, InputError, RemoteError
from trivet.machines.remote import NodeCommand
from trivet.machines.remote.login import OUTPUT_MARKER
from trivet.node.specs.registry import terms_of
from trivet.operations import export
from trivet.push import settings
from trivet.push.activity import activities
from trivet.release.project.cleaning import FILE, Rules, preset
from trivet.release.runtime.private import PRIVATE_FOLDERS


class Grid:
    """A grid machine with a real repository. Sanitizing writes the backup's id, and then raises ``failure``."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.backup, self.failure = folder, "20260101-020000", None
        self.git("init", "--quiet", "--initial-branch=production")
        (folder / "shop.git").symlink_to(folder / ".git")

    def git(self, *argv: str) -> None:
        identity = ["-c", "user.name=t", "-c", "user.email=t@example.org"]
        subprocess.run(["git", *identity, *argv], cwd=self.folder, check=True)

    def push(self, rules: str) -> None:
        (self.folder / FILE).parent.mkdir(exist_ok=True)
        (self.folder / FILE).write_text(rules)
        self.git("add", FILE)
        self.git("commit", "--quiet", "--message=Rules")

    def write_database(self, _server, _triggers, _rules, target, _log) -> None:
        target.write(self.backup.encode())
        if self.failure:
            raise self.failure

    def download(self) -> str:
        Exports("shop:production").database(stream := io.BytesIO())
        return gzip.decompress(stream.getvalue()).decode()

    @property
    def records(self):
        return sorted(activities(self.folder / "activities", "live"), key=lambda record: record.began)


@pytest.fixture
def grid(tmp_path, monkeypatch):
    grid = Grid(tmp_path)
    project = settings.Project("shop", {"production": "live"}, ("ben",))
    fakes = {
        "FILE": Path(__file__),
        "EXPORTS": tmp_path / "exports",
        "ACTIVITIES": tmp_path / "activities",
        "read_settings": lambda: settings.Settings({"shop": project}, 1.0),
        "load_environment": lambda _name: Mock(terms=terms_of({"backup_enabled": True}), database_source=None),
        "Nodes": nullcontext,
        "get_backup": lambda *_: SimpleNamespace(id=grid.backup),
        "connect_to_application": lambda _environment: Mock(relationships={"database": {"path": "shop"}}),
        "scratch_database": lambda *_, **_options: nullcontext(),
        "restore_backup": lambda *_: "",
        "write_database": grid.write_database,
    }
    for name, fake in fakes.items():
        monkeypatch.setattr(export, name, fake)
    monkeypatch.setattr(settings, "REPOSITORIES", tmp_path)
    monkeypatch.setattr("trivet.operations.grid_proxy.grid_command", lambda *_, **_options: None)
    monkeypatch.setenv("TRIVET_PUSHER", "ben")
    return grid


def test_stores_only_the_newest_backup_and_records_each_export(grid):
    grid.push("like: magento")
    assert [Exports("live").refresh()["changed"] for _ in range(2)] == [True, False]
    grid.backup = "20260102-020000"
    Exports("live").refresh()
    assert grid.download() == grid.backup
    assert len(list((grid.folder / "exports/live").iterdir())) == 1
    assert [(item.kind, item.by, item.state) for item in grid.records[-2:]] == [
        ("export refresh", "ben", "done"),
        ("export db", "ben", "done"),
    ]


def test_a_failure_publishes_nothing_and_records_no_rows(grid):
    grid.push("like: magento")
    Exports("live").refresh()
    grid.backup, grid.failure = "20260102-020000", GridError("Duplicate entry 'anna@customer.de'")
    with pytest.raises(GridError):
        Exports("live").refresh()
    assert grid.records[-1].state == "failed" and "anna" not in grid.records[-1].verdict
    assert grid.download() == "20260101-020000"
    assert len(list((grid.folder / "exports/live").iterdir())) == 1


def test_an_export_from_other_rules_is_not_sent(grid):
    grid.push("like: magento")
    Exports("live").refresh()
    grid.push("like: magento\ntables: {loyalty_card: truncate}")
    with pytest.raises(InputError, match="has been sanitized with the current"):
        grid.download()


def test_nothing_is_exported_without_valid_rules(grid):
    for call in (Exports("live").refresh, grid.download, lambda: Exports("live").media(io.BytesIO())):
        with pytest.raises(InputError, match="nothing is exported without rules"):
            call()
    assert Exports("live").refresh(due=True)["backup"] is None
    with pytest.raises(InputError, match="is not a cluster"):
        Exports("shop:feature").refresh()
    for rules, message in (("like: magneto", "unknown preset"), ("# to do", "has no rules")):
        grid.push(rules)
        with pytest.raises(InputError, match=message):
            Exports("live").refresh()


def test_only_one_refresh_runs(grid, monkeypatch):
    grid.push("like: magento")
    monkeypatch.setattr(export, "restore_backup", lambda *_: Exports("live").refresh())
    with pytest.raises(InputError, match="already running"):
        Exports("live").refresh()


def test_the_command_writes_a_new_file_or_standard_output(grid):
    grid.push("like: magento")
    file = grid.folder / "db.sql.gz"
    assert CliRunner().invoke(app, ["refresh", "live"]).exit_code == 0
    assert CliRunner().invoke(app, ["db", "live", "--file", str(file)]).exit_code == 0
    assert gzip.decompress(file.read_bytes()).decode() == grid.backup
    assert CliRunner().invoke(app, ["db", "--file", "-", "--", "shop:production"]).stdout_bytes == file.read_bytes()
    assert "already exists" in str(CliRunner().invoke(app, ["db", "live", "--file", str(file)]).exception)


@pytest.fixture
def marked(monkeypatch):
    """Return a function that builds a local command in place of an SSH command."""
    monkeypatch.setattr(NodeCommand, "read", property(lambda self: replace(self, is_read=True)))
    return lambda script, *argv: NodeCommand(("sh", "-c", f"echo '{OUTPUT_MARKER}'; {script}", "sh", *argv))


def test_a_truncated_download_leaves_no_file(marked, monkeypatch, tmp_path):
    command = marked("printf part; printf 'sending\\nerror: disk failed\\n  next: retry' >&2; exit 2")
    monkeypatch.setattr("trivet.operations.grid_proxy.grid_command", lambda *_, **_options: command)
    with pytest.raises(RemoteError, match=r"^the grid machine: disk failed$") as raised:
        Exports("live").database(tmp_path / "db.sql.gz")
    assert raised.value.next_command == "retry" and not list(tmp_path.glob("*db.sql*"))


def media_client(folder: Path, command):
    private = ["customer/a", "downloadable/a", "catalog/product/cache/a", "anna@customer.de.pdf", "old.SQL.gz", "erp/a"]
    for name in ("catalog/product/a.jpg", "wysiwyg/customer/logo@2x.png", ".thumbswysiwyg/a.jpg", *private):
        (folder / "pub/media" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "pub/media" / name).write_text(name)
    (folder / "pub/media/link").symlink_to("customer/a")
    (folder / "pub/media/copy.jpg").hardlink_to(folder / "pub/media/catalog/product/a.jpg")
    return Mock(mount_path=lambda name: f"{folder}/{name}", shell=lambda argv, terminal: command(*argv))


def test_the_preset_excludes_every_folder_that_nginx_denies():
    assert {f"./{name}" for name in PRIVATE_FOLDERS} <= set(preset("magento").left_out)


def test_media_omit_private_and_resized_files(marked, tmp_path):
    client, stream = media_client(tmp_path, lambda *argv: marked('"$@"', *argv)), io.BytesIO()
    assert write_mount(client, "", Rules(left_out=("./erp",)), stream) == 3
    with tarfile.open(fileobj=io.BytesIO(gzip.decompress(stream.getvalue()))) as archive:
        files = {member.name for member in archive if not member.isdir()}
    assert files == {"./catalog/product/a.jpg", "./copy.jpg", "./wysiwyg/customer/logo@2x.png"}
    with pytest.raises(InputError, match="app/etc is not exported"):
        write_mount(client, "app/etc", Rules(), stream)


@pytest.mark.parametrize("size", [0, 512, 700, 2048])
def test_an_interrupted_archive_is_not_valid_gzip(marked, tmp_path, size):
    client = media_client(tmp_path, lambda *argv: marked(f'"$@" | head -c {size}; exit 255', *argv))
    with pytest.raises(RemoteError):
        write_mount(client, "", Rules(), stream := io.BytesIO())
    assert subprocess.run(["gzip", "--test"], input=stream.getvalue(), capture_output=True, check=False).returncode


@pytest.mark.parametrize("size", [512, 700, 1024])
def test_an_archive_without_its_closing_blocks_fails_despite_exit_code_1(marked, tmp_path, size):
    (tmp_path / "pub/media").mkdir(parents=True)
    client = Mock(mount_path=lambda name: f"{tmp_path}/{name}")
    client.shell = lambda argv, terminal: marked(f'"$@" | head -c {size}; exit 1', *argv)
    with pytest.raises(RemoteError, match="the archive is incomplete"):
        write_mount(client, "", Rules(), io.BytesIO())
    client.shell = lambda argv, terminal: marked("head -c 1024 /dev/zero; exit 1")
    assert write_mount(client, "", Rules(), io.BytesIO()) == 0


def test_secret_paths_include_variants_but_not_policies():
    secrets = [
        "pwd",
        "pass",
        "smtp_pass",
        "api_key_sandbox",
        "client_secret_2",
        "apiKeyLive",
        "password",
        "credentials",
        "token_test",
    ]
    assert [name for name in secrets if not re.search(SECRET_PATH, f"erp/api/{name}")] == []
    policies = (
        "customer/password/minimum_password_length",
        "customer/password/reset_password_template",
        "customer/password/required_character_classes_number",
        "admin/security/password_lifetime",
        "admin/security/password_reset_protection_type",
        "admin/security/password_reset_link_expiration_period",
        "admin/security/max_number_password_reset_requests",
        "oauth/access_token_lifetime/admin",
        "design/head/default_keywords",
    )
    assert [path for path in policies if re.search(SECRET_PATH, path)] == []


def test_nightly_refreshes_run_only_while_an_export_is_stored(grid):
    grid.push("like: magento")
    assert Exports("live").refresh(due=True)["backup"] is None and not grid.records
    Exports("live").refresh()
    grid.push("like: magento\ntables: {loyalty_card: truncate}")
    assert Exports("live").refresh(due=True)["changed"]
    grid.git("rm", "--quiet", FILE)
    grid.git("commit", "--quiet", "--message=No rules")
    assert Exports("live").refresh(due=True)["backup"] is None
    assert not list((grid.folder / "exports/live").iterdir())
