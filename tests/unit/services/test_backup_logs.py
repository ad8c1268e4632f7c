# SPDX-License-Identifier: GPL-3.0-or-later
"""Which node's binary logs a restore replays."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.backup import restore
from trivet.node.services.backup.catalogue import DAY, LATEST, Backup, Database, Files
from trivet.node.services.backup.repository import Snapshot

BACKUP = Backup(
    "a",
    "production",
    "n2",
    1000.0,
    1060.0,
    Database("d", 1, 1, "10.11", cluster="c", position="1-1-5"),
    Files("f", 1, 1, 1, "/srv/shared"),
)


def logs(node: str, moment: float) -> Snapshot:
    """Return a snapshot of the logs that a node uploaded at a given time."""
    return Snapshot(f"{node}@{moment:.0f}", moment, {"part": "log", "node": node, "until": str(int(moment))})


TAKEN = [logs("n3", 1100), logs("n3", 1300), logs("n2", 1400), logs("n1", 1500), logs("n2", 1600)]


def restored(monkeypatch: pytest.MonkeyPatch, until: float, damaged: tuple[str, ...] = ()) -> Any:
    """Return the logs that a restore selects."""
    store = SimpleNamespace(snapshots=lambda **_tags: TAKEN)

    def intact(paths: list[str], *_words: object) -> list[str]:
        if paths[0].partition("@")[0] in damaged:
            raise AgentError(f"{paths[0]} is damaged")
        return paths

    monkeypatch.setattr(restore, "_download_snapshot", lambda _store, found: [Path(__file__).with_name(found.id)])
    monkeypatch.setattr(Path, "stat", lambda _path, **_words: SimpleNamespace(st_mtime=2000.0))
    monkeypatch.setattr(restore, "has_sequence_reset", lambda *_words: False)
    monkeypatch.setattr(restore, "replayable_logs", lambda paths, *words: intact([path.name for path in paths], *words))
    return restore._download_logs(SimpleNamespace(), store, BACKUP, until, print)


def test_prefers_the_node_that_created_the_backup(monkeypatch: pytest.MonkeyPatch) -> None:
    assert restored(monkeypatch, 1200) == ["n2@1400"]


def test_falls_back_to_another_node_if_logs_are_damaged(monkeypatch: pytest.MonkeyPatch) -> None:
    assert restored(monkeypatch, 1200, ("n2",)) == ["n3@1300"]
    assert restored(monkeypatch, 1200, ("n2", "n3")) == ["n1@1500"]
    with pytest.raises(AgentError, match="n2@1400 is damaged"):
        restored(monkeypatch, 1200, ("n1", "n2", "n3"))


def test_latest_change_uses_the_newest_logs(monkeypatch: pytest.MonkeyPatch) -> None:
    assert restored(monkeypatch, LATEST) == ["n2@1600"]


def test_skips_late_snapshots_that_may_lack_the_oldest_logs() -> None:
    late = [logs("n3", 1000 + 2 * DAY), logs("n2", 1000 + 2 * DAY + 60)]
    assert restore.first_per_node(late, BACKUP) == late[:1]
