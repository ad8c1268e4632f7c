# SPDX-License-Identifier: GPL-3.0-or-later
"""Pruning never deletes data that a manifest may reference, and a missing backup never counts as verified."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.backup import make, stored
from trivet.node.services.backup.catalogue import DAY, Backup, Database, Files, Verification
from trivet.node.services.backup.repository import Snapshot
from trivet.node.services.backup.settings import Settings
from trivet.node.services.backup.shared_state import VERIFICATION_FAILED, VERIFIED

NOW = 1_800_000_000.0
SETTINGS = Settings("production", "/store", "secret")
EARLIER = {
    "id": "20261130-120000",
    "environment": "production",
    "node": "n2",
    "began": 1.0,
    "ended": 2.0,
    "database": {"snapshot": "d", "bytes": 1, "added": 1, "version": "10.11.14-MariaDB"},
    "files": {"snapshot": "f", "number": 1, "bytes": 1, "added": 1, "root": "/srv/shared"},
}
"""A manifest with only the keys that every Trivet version writes."""


class Store:
    """A fake repository of text files, some of which can be made unreadable."""

    def __init__(self) -> None:
        self.texts: dict[str, str] = {}
        self.parts: list[Snapshot] = []
        self.away: set[str] = set()
        self.unread: tuple[str, ...] = ()

    def add(self, backup: str, part: str, text: str, days: float) -> str:
        name = f"{backup}-{part}".ljust(64, "0")
        self.texts[name] = text
        self.parts.append(Snapshot(name, NOW - days * DAY, {"backup": backup, "part": part}))
        return name

    def add_backup(self, name: str, days: float, *, proven: bool = True) -> None:
        began = NOW - days * DAY
        # restic 0.14 reports short snapshot IDs.
        database = Database(self.add(name, "database", "", days)[:12], 1, 1, "10.11")
        files = Files(self.add(name, "files", "", days)[:12], 1, 1, 1, "/srv/shared")
        made = Backup(name, "production", "n2", began, began + 60, database, files)
        self.add(name, "manifest", json.dumps(made.to_dict()), days)
        if proven:
            self.add(name, "proof", json.dumps(asdict(Verification(at=began, good=True, seconds=9.0))), days)

    def all_snapshots(self) -> tuple[list[Snapshot], tuple[str, ...]]:
        return [item for item in self.parts if item.id not in self.unread], self.unread

    def snapshots(self, **tags: str) -> list[Snapshot]:
        return [item for item in self.parts if tags.items() <= item.tags.items()]

    def read(self, snapshot: str, path: str) -> str:
        if snapshot in self.away:
            raise AgentError("the store does not answer within 60 s")
        return self.texts[snapshot]

    def forget(self, snapshots: list[str], *, prune: bool = False) -> None:
        self.parts = [item for item in self.parts if item.id not in snapshots]

    def whole(self) -> set[str]:
        """Return the backups that have all of their snapshots."""
        there = {(item.tags["backup"], item.tags["part"]) for item in self.parts}
        return {name for name, _ in there if {(name, "database"), (name, "files"), (name, "manifest")} <= there}


class Notes:
    """Fake shared backup state."""

    def __init__(self, **notes: Any) -> None:
        self.notes = notes

    def read(self, name: str) -> Any:
        return self.notes.get(name, {})

    def write(self, name: str, content: Any) -> None:
        self.notes[name] = content

    def remove(self, name: str) -> None:
        self.notes.pop(name, None)


@pytest.fixture
def store(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Store:
    """A repository with three verified backups, and an empty local cache."""
    monkeypatch.setattr(stored, "CACHE_DIRECTORY", tmp_path)
    made = Store()
    for name, days in (("a", 9), ("b", 6), ("c", 4)):
        made.add_backup(name, days)
    return made


def test_pruning_keeps_complete_backups(store: Store) -> None:
    make.prune(SETTINGS, store, NOW)
    assert store.whole() == {"a", "b", "c"}


@pytest.mark.parametrize("part", ["manifest", "proof"])
@pytest.mark.parametrize("name", ["a", "b", "c"])
@pytest.mark.parametrize("text", [None, "", "{", "[]", "null", "{}", '{"format": 2}'])
def test_unreadable_manifest_or_verification_loses_no_data(
    store: Store, name: str, part: str, text: str | None
) -> None:
    snapshot = f"{name}-{part}".ljust(64, "0")
    if text is None:
        store.away = {snapshot}
    else:
        store.texts[snapshot] = text
    make.prune(SETTINGS, store, NOW)
    assert store.whole() == {"a", "b", "c"}
    assert {item.id for item in stored.read_contents(store).backups} >= {"a", "b", "c"} - {name}


def test_unreadable_snapshot_loses_no_data(store: Store) -> None:
    store.unread = ("b-manifest".ljust(64, "0"),)
    make.prune(SETTINGS, store, NOW)
    assert store.whole() == {"a", "b", "c"}


def test_damaged_verification_does_not_fall_back_to_an_older_one(store: Store) -> None:
    store.add("c", "proof", "{", 1)
    assert [item.proven for item in stored.read_contents(store).backups] == [True, True, False]


def test_reads_manifests_of_older_and_newer_versions(store: Store) -> None:
    for part, snapshot in (("database", "d"), ("files", "f")):
        store.parts.append(Snapshot(snapshot, 1.0, {"backup": EARLIER["id"], "part": part}))
    store.add(EARLIER["id"], "manifest", json.dumps({**EARLIER, "moon": "full"}), 30)
    store.add("z", "manifest", json.dumps({**EARLIER, "format": 2}), 0)
    there = stored.read_contents(store)
    assert there.backups[0].id == EARLIER["id"]
    assert there.damaged == {"z": "written by a newer Trivet (format 2, this version supports 1): upgrade Trivet"}


def test_backup_with_missing_data_is_reported_and_no_longer_verified(store: Store) -> None:
    store.forget(["c-files".ljust(64, "0")])
    notes = Notes(proven={"id": "c", "began": 1.0})
    make.prune(SETTINGS, store, NOW, notes)
    assert notes.read(VERIFIED)["id"] == "b"
    assert notes.read(VERIFICATION_FAILED)["problems"] == [
        "its copy of the shared files is no longer in the repository"
    ]


@pytest.mark.parametrize("away", [True, False])
def test_state_is_updated_for_a_deleted_backup_but_not_an_unreadable_one(store: Store, away: bool) -> None:
    notes = Notes(proven={"id": "c", "began": 1.0})
    if away:
        store.away = {"c-manifest".ljust(64, "0")}
    else:
        store.forget([item.id for item in store.snapshots(backup="c")])
    make.reconcile_state(notes, stored.read_contents(store), NOW)
    assert notes.read(VERIFIED)["id"] == ("c" if away else "b")
    assert VERIFICATION_FAILED not in notes.notes
