# SPDX-License-Identifier: GPL-3.0-or-later
"""What pruning keeps in a repository, using the real restic from PATH."""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.backup import make, stored
from trivet.node.services.backup.catalogue import DAY, Backup, Database, Files, Verification
from trivet.node.services.backup.repository import Repository
from trivet.node.services.backup.settings import Settings

LATER = 2.1 * DAY
"""After this long, the remains of an interrupted backup are pruned."""


def backed_up(store: Repository, name: str, days: float) -> Backup:
    """Create a complete, verified backup, as a node does."""
    began = time.time() - days * DAY
    database = store.save("database.mbstream", f"rows of {name}", {"backup": name, "part": "database"})
    files = store.save("file", f"files of {name}", {"backup": name, "part": "files"})
    backup = Backup(
        name,
        "production",
        "n1",
        began,
        began + 60,
        Database(database.snapshot, database.bytes, database.added, "10.11"),
        Files(files.snapshot, files.files, files.bytes, files.added, "/srv/shared"),
    )
    store.save("manifest.json", json.dumps(backup.to_dict()), {"backup": name, "part": "manifest"})
    verification = Verification(at=began + 1000, good=True, seconds=9.0)
    store.save("proof.json", json.dumps(asdict(verification)), {"backup": name, "part": "proof"})
    return backup


def data(store: Repository) -> list[str]:
    """Return the backups whose database and files are in the repository."""
    present = {(item.tags["backup"], item.tags["part"]) for item in store.snapshots()}
    return sorted(name for name, part in present if part == "files" and (name, "database") in present)


def without_cache(tmp_path: Path) -> None:
    """Remove the caches, as on a new node."""
    shutil.rmtree(tmp_path / "cache", ignore_errors=True)
    shutil.rmtree(tmp_path / "known", ignore_errors=True)


def test_complete_backups_keep_their_data(settings: Settings) -> None:
    store = Repository(settings)
    for name, days in (("a", 6), ("b", 3), ("c", 1)):
        backed_up(store, name, days)
    assert make.prune(settings, store, time.time() + LATER) == []
    assert data(store) == ["a", "b", "c"]


def test_temporarily_unreachable_manifest_loses_no_data(settings: Settings, monkeypatch: pytest.MonkeyPatch) -> None:
    store = Repository(settings)
    for name, days in (("a", 6), ("b", 3), ("c", 1)):
        backed_up(store, name, days)
    away = next(item.id for item in store.snapshots(part="manifest") if item.tags["backup"] == "b")
    read = Repository.read

    def refused(self: Repository, snapshot: str, path: str) -> str:
        if snapshot == away:
            raise AgentError("the backup repository is unreachable")
        return read(self, snapshot, path)

    with monkeypatch.context() as patch:
        patch.setattr(Repository, "read", refused)
        make.prune(settings, store, time.time() + LATER)
    assert data(store) == ["a", "b", "c"]


def test_unreadable_snapshot_loses_no_data(settings: Settings, tmp_path: Path) -> None:
    store = Repository(settings)
    for name, days in (("a", 6), ("b", 3), ("c", 1)):
        backed_up(store, name, days)
    manifest = next(item.id for item in store.snapshots(part="manifest") if item.tags["backup"] == "b")
    path = tmp_path / "store" / "snapshots" / manifest
    content = path.read_bytes()
    path.chmod(0o600)
    path.write_bytes(content[:20])
    without_cache(tmp_path)
    make.prune(settings, store, time.time() + LATER)
    assert stored.read_contents(store).unread == (manifest,)

    path.write_bytes(content)
    without_cache(tmp_path)
    assert data(store) == ["a", "b", "c"]
    assert [item.id for item in stored.read_contents(store).backups] == ["a", "b", "c"]


def test_prunes_interrupted_backups(settings: Settings) -> None:
    store = Repository(settings)
    store.save("database.mbstream", "half", {"backup": "x", "part": "database"})
    backed_up(store, "a", 0)
    under_way = store.save("database.mbstream", "half", {"backup": "y", "part": "database"}).snapshot
    make.prune(settings, store, time.time())
    assert tagged(store) == ["a", "x", "y"]
    # A clock that is days ahead must not delete the running backup.
    make.prune(settings, store, time.time() + LATER)
    assert tagged(store) == ["a", "y"]
    assert any(item.id.startswith(under_way) for item in store.snapshots())


def tagged(store: Repository) -> Sequence[str]:
    return sorted({item.tags["backup"] for item in store.snapshots()})


def test_backup_without_its_data_is_listed_as_damaged(settings: Settings) -> None:
    store = Repository(settings)
    backed_up(store, "a", 3)
    backed_up(store, "b", 1)
    store.forget([item.id for item in store.snapshots(backup="a", part="database")], prune=True)
    contents = stored.read_contents(store)
    assert [item.id for item in contents.backups] == ["b"]
    assert contents.damaged == {"a": "its database is no longer in the repository"}
    with pytest.raises(AgentError, match="backup a cannot be restored: its database is no longer in the repository"):
        stored.find_backup(store, "a")
