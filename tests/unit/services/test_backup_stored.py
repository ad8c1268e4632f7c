# SPDX-License-Identifier: GPL-3.0-or-later
"""What is known of a store: nothing that a manifest may name is left over, and nothing is proven that is not there."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.backup import make, stored
from trivet.node.services.backup.catalogue import DAY, Backup, Database, Files, Verification
from trivet.node.services.backup.settings import Settings
from trivet.node.services.backup.shared_state import PROVEN, UNPROVEN
from trivet.node.services.backup.store import Snapshot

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
"""A manifest with what every Trivet wrote."""


class Store:
    """One that has texts, and may not answer for some of them."""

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
        # restic 0.14 tells the first letters of what it has taken.
        database = Database(self.add(name, "database", "", days)[:12], 1, 1, "10.11")
        files = Files(self.add(name, "files", "", days)[:12], 1, 1, 1, "/srv/shared")
        made = Backup(name, "production", "n2", began, began + 60, database, files)
        self.add(name, "manifest", json.dumps(made.to_dict()), days)
        if proven:
            self.add(name, "proof", json.dumps(asdict(Verification(at=began, good=True, seconds=9.0))), days)

    def everything(self) -> tuple[list[Snapshot], tuple[str, ...]]:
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
        """Backups that have all of their parts."""
        there = {(item.tags["backup"], item.tags["part"]) for item in self.parts}
        return {name for name, _ in there if {(name, "database"), (name, "files"), (name, "manifest")} <= there}


class Notes:
    """Those of the shared volume."""

    def __init__(self, **notes: Any) -> None:
        self.notes = notes

    def read(self, name: str) -> Any:
        return self.notes.get(name)

    def write(self, name: str, content: Any) -> None:
        self.notes[name] = content

    def remove(self, name: str) -> None:
        self.notes.pop(name, None)


@pytest.fixture
def store(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Store:
    """Three proven backups, and a node that has read none of them."""
    monkeypatch.setattr(stored, "KNOWN", tmp_path)
    made = Store()
    for name, days in (("a", 9), ("b", 6), ("c", 4)):
        made.add_backup(name, days)
    return made


def test_whole_backups_stay_whole(store: Store) -> None:
    make.prune(SETTINGS, store, NOW)
    assert store.whole() == {"a", "b", "c"}


@pytest.mark.parametrize("part", ["manifest", "proof"])
@pytest.mark.parametrize("name", ["a", "b", "c"])
@pytest.mark.parametrize("text", [None, "", "{", "[]", "null", "{}", '{"format": 2}'])
def test_a_text_that_cannot_be_read_costs_no_data(store: Store, name: str, part: str, text: str | None) -> None:
    snapshot = f"{name}-{part}".ljust(64, "0")
    if text is None:
        store.away = {snapshot}
    else:
        store.texts[snapshot] = text
    make.prune(SETTINGS, store, NOW)
    assert store.whole() == {"a", "b", "c"}
    assert {item.id for item in stored.read_all(store).backups} >= {"a", "b", "c"} - {name}


def test_a_snapshot_that_cannot_be_read_costs_no_data(store: Store) -> None:
    store.unread = ("b-manifest".ljust(64, "0"),)
    make.prune(SETTINGS, store, NOW)
    assert store.whole() == {"a", "b", "c"}


def test_a_damaged_proof_does_not_leave_the_one_before(store: Store) -> None:
    store.add("c", "proof", "{", 1)
    assert [item.proven for item in stored.read_all(store).backups] == [True, True, False]


def test_what_an_earlier_and_a_later_trivet_wrote_opens(store: Store) -> None:
    for part, snapshot in (("database", "d"), ("files", "f")):
        store.parts.append(Snapshot(snapshot, 1.0, {"backup": EARLIER["id"], "part": part}))
    store.add(EARLIER["id"], "manifest", json.dumps({**EARLIER, "moon": "full"}), 30)
    store.add("z", "manifest", json.dumps({**EARLIER, "format": 2}), 0)
    there = stored.read_all(store)
    assert there.backups[0].id == EARLIER["id"]
    assert there.damaged == {"z": "a later Trivet made it (format 2, this one reads 1): use that one"}


def test_a_backup_whose_data_are_gone_is_told_and_no_longer_proven(store: Store) -> None:
    store.forget(["c-files".ljust(64, "0")])
    notes = Notes(proven={"id": "c", "began": 1.0})
    make.prune(SETTINGS, store, NOW, notes)
    assert notes.read(PROVEN)["id"] == "b"
    assert notes.read(UNPROVEN)["problems"] == ["its copy of the shared files is not in the store any more"]


@pytest.mark.parametrize("away", [True, False])
def test_notes_follow_a_backup_that_was_forgotten_and_not_one_that_is_away(store: Store, away: bool) -> None:
    notes = Notes(proven={"id": "c", "began": 1.0})
    if away:
        store.away = {"c-manifest".ljust(64, "0")}
    else:
        store.forget([item.id for item in store.snapshots(backup="c")])
    make.correct(notes, stored.read_all(store), NOW)
    assert notes.read(PROVEN)["id"] == ("c" if away else "b")
    assert notes.read(UNPROVEN) is None
