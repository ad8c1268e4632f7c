# SPDX-License-Identifier: GPL-3.0-or-later
"""Files stored by 0ffdd6b still load, also with unknown keys. A newer format is reported as unsupported."""

from __future__ import annotations

import argparse
import json
import runpy
import shutil
import time
from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from tests.unit.earlier.fixtures import data, has, lines
from tests.unit.rollout.simulation import Handle, World
from trivet.branches.grid_hosts import GridHosts
from trivet.branches.state import Registry
from trivet.changes.rollout.progress import Progress
from trivet.changes.run.directories import environment_directory, journal_ids
from trivet.changes.run.journal import Journal
from trivet.changes.run.report import write_journal_report
from trivet.changes.scaling.record import WebNodeRecord
from trivet.chaos import record, table
from trivet.errors import ChangeHalted, TrivetError
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.variables import variables_of
from trivet.machines.lab.state import LabState
from trivet.model.grid import SINGLE_MACHINE
from trivet.node.agent import heal, journal
from trivet.node.agent.events import EventJournal
from trivet.node.agent.lease import VoteFile
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import releases
from trivet.node.services.application.instance import Instance
from trivet.node.services.backup import settings
from trivet.node.services.backup.catalogue import parse_manifest, parse_verification
from trivet.node.services.backup.shared_state import BackupState
from trivet.paths import collection_root
from trivet.push.activity import activities
from trivet.push.settings import CONVERGE_HINT, read_settings
from trivet.release.build.store import Store

STORED = Path(__file__).parents[2] / "stored" / "0ffdd6b"
LATER = r"written by a newer Trivet \(format 2, this version supports 1\)"
RELEASE, LAB, ACTIVITY = "lab/releases/*/release.json", "lab/old/lab.json", "lab/activities/*.json"


def node_with(volume: Path) -> NodeConfig:
    return NodeConfig.from_mapping(data(STORED / "lab" / "node.json") | {"settings": {"files_mount": str(volume)}})


WHOLE: dict[str, Callable[[Path], Any]] = {
    LAB: lambda path: LabState.load("old"),
    RELEASE: lambda path: Store(path.parents[1])._read(path.parent.name).manifest,
    "environments/*.json": lambda path: Registry(path.parent).get("shop", "main"),
    "lab/.trivet/instances/*.json": lambda path: Instance.from_dict(data(path)),
    "lab/.trivet/backup/last.json": lambda path: BackupState(node_with(path.parents[2])).read("last"),
    "lab/manifest.json": lambda path: parse_manifest(data(path)),
    "lab/backup.json": settings.load,
    "proof.json": lambda path: parse_verification(data(path)),
    "failures.json": lambda path: {"lab": "lab", "rows": [row.to_dict() for row in table.read_rows(path)]},
    "lease.json": lambda path: VoteFile(path).vote(),
    "drain/web": lambda path: FlagFiles(path.parent).read("web"),
    "members/evacuated.json": lambda path: GridHosts(SINGLE_MACHINE, path.parents[1]).evacuated(),
}
"""Readers that return every stored value under its original key."""
MEANT: dict[str, Callable[[Path], bool]] = {
    ACTIVITY: lambda path: [(item.branch, item.state) for item in activities(path.parent)] == [("main", "failed")],
    "lab/node.json": lambda path: [member.name for member in NodeConfig.load(path).members] == ["old-1"],
    "lab/heal.json": lambda path: heal.Settings.from_mapping(data(path)).secret.startswith("not-a-secret"),
    "lab/projects.json": lambda path: read_settings(path).projects["shop"].branches == {"production": "old"},
    "lab/.trivet/current.json": lambda path: releases.Store(node_with(path.parents[1])).recorded() is not None,
    "lab/events.jsonl": lambda path: list(EventJournal(path.parent).read()) == lines(path),
    "lab/converge.jsonl": lambda path: journal.summary("", journal.read(path))["state"] == "done",
    "lab/deploy.jsonl": lambda path: journal.summary("", journal.read(path))["change"]["kind"] == "deploy",
    "resize.jsonl": lambda path: Progress.of(journal.read(path)).touched == ("node-2", "node-3"),
    "chaos.json": lambda path: record.FaultRecord(path.parent).load() is not None,
}
"""For the other files, checks that the stored values are still interpreted correctly."""
READERS = WHOLE | MEANT
UNNUMBERED = {"lab/.trivet/backup/last.json", "lab/backup.json", "lease.json", "drain/web", "chaos.json"}


def add(path: Path, **keys: Any) -> None:
    records = lines(path) if path.suffix == ".jsonl" else [data(path)]
    path.write_text("".join(json.dumps(item | keys if isinstance(item, dict) else item) + "\n" for item in records))


@pytest.fixture
def stored(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    folder = Path(shutil.copytree(STORED, tmp_path / "stored"))
    monkeypatch.setenv("TRIVET_LABS", str(folder / "lab"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(releases, "is_mounted", lambda path: True)
    return folder


def test_every_file_has_a_reader() -> None:
    files = {path for path in STORED.rglob("*") if path.is_file() and not path.is_relative_to(STORED / "inventory")}
    assert files - {path for kind in READERS for path in STORED.glob(kind)} == {STORED / "vault-password"}


@pytest.mark.parametrize("more", [{}, {"format": 1, "of_a_later_trivet": [1]}], ids=["as written", "with more keys"])
@pytest.mark.parametrize("kind", READERS)
def test_reads_a_stored_file(stored: Path, monkeypatch: pytest.MonkeyPatch, kind: str, more: dict[str, Any]) -> None:
    (path,) = stored.glob(kind)
    stored_at = data(STORED / "lease.json")["since"]
    monkeypatch.setattr(time, "time", lambda: stored_at)
    written = data(path) if kind in WHOLE else True
    if more:
        add(path, **more)
    assert has(json.loads(json.dumps(READERS[kind](path), default=asdict)), written)


@pytest.mark.parametrize("kind", sorted({kind for kind in READERS if kind.endswith(".json")} - UNNUMBERED - {ACTIVITY}))
def test_newer_format_is_not_reported_as_damaged(stored: Path, kind: str) -> None:
    (path,) = stored.glob(kind)
    path.write_text('{"format": 2}')
    with pytest.raises((TrivetError, AgentError, ValueError), match=LATER) as raised:
        READERS[kind](path)
    assert "damaged" not in str(raised.value)
    assert getattr(raised.value, "next_command", None) in (None, CONVERGE_HINT)


def test_lists_an_activity_of_a_newer_format(stored: Path) -> None:
    (path,) = stored.glob(ACTIVITY)
    path.with_stem("9").write_text('{"format": 2}')
    newer, older = activities(path.parent)
    assert "a newer Trivet" in newer.verdict and older.project == "shop"


def test_release_of_a_newer_format_is_neither_removed_nor_replaced(stored: Path) -> None:
    (path,) = stored.glob(RELEASE)
    add(path, format=2)
    store = Store(path.parents[1])
    assert store.keep(0, ()) == ()
    assert store.name_for(path.parent.name, "0" * 64) != path.parent.name


def test_lists_releases_when_one_has_no_timestamp(stored: Path) -> None:
    (path,) = stored.glob(RELEASE)
    shutil.copytree(path.parent, path.parent.with_name("other"))
    add(path, created=None)
    assert len(Store(path.parents[1]).list()) == 2


def test_lists_journals_when_one_is_damaged(stored: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(journal, "JOURNAL_DIRECTORY", stored)
    (stored / "damaged.jsonl").write_bytes(b'\xff\n{"seq": 1, "kind": "plan", "plan": null}\n')
    damaged, intact = journal.run_list(argparse.Namespace(), {})["journals"]
    assert "cannot read the journal" in damaged["error"] and intact["state"] == "halted"


def kept(path: Path, folder: str) -> None:
    (environment_directory("shop") / folder).mkdir(parents=True)
    shutil.copy(path, environment_directory("shop") / folder)


def test_journal_of_a_newer_format_is_listed_but_not_resumed(stored: Path) -> None:
    path = stored / "resize.jsonl"
    add(path, format=2)
    kept(path, "journals")
    assert "a newer Trivet" in journal.summary("resize", journal.read(path))["error"]
    with pytest.raises(ChangeHalted, match=LATER):
        Journal.reopen("shop", "resize", Handle(World()))


@pytest.mark.parametrize(("file", "folder"), [("resize.jsonl", "rotations"), ("lab/deploy.jsonl", "journals")])
def test_writes_a_report_from_the_current_or_legacy_journal_directory(stored: Path, file: str, folder: str) -> None:
    kept(stored / file, folder)
    (name,) = journal_ids("shop")
    assert write_journal_report("shop", name).html.is_file()


def test_lab_without_a_debian_release_defaults_to_bookworm(stored: Path) -> None:
    path = stored / LAB
    path.write_text(json.dumps({key: value for key, value in data(path).items() if key != "release"}))
    assert LabState.load("old").release == "bookworm"


def test_inventory_loads_without_warnings(monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> None:
    monkeypatch.setenv("TRIVET_VAULT_PASSWORD_FILE", str(STORED / "vault-password"))
    environment = load_environment(str(STORED / "inventory"))
    assert variables_of(environment) == {"env:PHONE": "0612345670", "env:KEY": "not-a-secret"}
    assert [host.name for host in WebNodeRecord(environment).hosts] == [environment.web_nodes[0].name] == ["shop-web-1"]
    assert caplog.messages == []


def test_mesh_key_derivation_is_unchanged() -> None:
    keys = runpy.run_path(str(collection_root() / "plugins" / "filter" / "mesh_keys.py"))["mesh_keys"]
    assert keys("shop-1", "not-a-secret-at-all")["public"] == "SHC7S5DksIyEGHzzQyhSuO80Z0nGHXwlGitslilAwnA="
