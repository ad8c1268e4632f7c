# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

from pathlib import Path

import pytest

from trivet.branches.grid_hosts import GridHosts
from trivet.branches.release_cache import ReleaseCache
from trivet.branches.state import ACTIVE, INACTIVE, Registry
from trivet.model.grid import Machines


@pytest.fixture
def code(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ReleaseCache:
    monkeypatch.setenv("TRIVET_RELEASES", str(tmp_path / "archives"))
    made = ReleaseCache(tmp_path / "code", Registry(tmp_path / "environments"), GridHosts(Machines(), tmp_path))
    for name in ("served", "idle", "coming", "old"):
        (made.folder / name / "app").mkdir(parents=True)
    return made


def test_keeps_releases_that_are_active_or_pinned(code: ReleaseCache, tmp_path: Path) -> None:
    registry = Registry(tmp_path / "environments")
    for branch, state, release in (("main", ACTIVE, "served"), ("feature", INACTIVE, "idle")):
        one = registry.new("shop", branch, "shops.example", None)
        one.state, one.release = state, release
        registry.save(one)
    main = registry.get("shop", "main")
    main.snapshots["before"] = "old"
    with code.pinned(main, ["coming"]):
        code.prune()
        assert sorted(path.name for path in code.folder.iterdir()) == ["coming", "old", "served"]
    assert sorted(path.name for path in code.folder.iterdir()) == ["old", "served"]
    assert registry.get("shop", "main").needed == []


def test_keeps_releases_while_a_state_file_is_unreadable(code: ReleaseCache, tmp_path: Path) -> None:
    (tmp_path / "environments").mkdir(exist_ok=True)
    damaged = tmp_path / "environments" / "main-1234567.json"
    damaged.write_text("")
    code.prune_everywhere()
    assert len(list(code.folder.iterdir())) == 4
    damaged.unlink()
    code.prune_everywhere()
    assert list(code.folder.iterdir()) == []


def test_keeps_releases_after_a_failed_deploy(code: ReleaseCache, tmp_path: Path) -> None:
    registry = Registry(tmp_path / "environments")
    main = registry.new("shop", "main", "shops.example", None)
    with pytest.raises(ValueError, match="hook"), code.pinned(main, ["coming"]):
        raise ValueError("hook")
    code.prune()
    assert [path.name for path in code.folder.iterdir()] == ["coming"]
    with code.pinned(main, ["served"]):
        (code.folder / "served").mkdir()
    assert list(code.folder.iterdir()) == []
