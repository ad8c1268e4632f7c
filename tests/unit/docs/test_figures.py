# SPDX-License-Identifier: GPL-3.0-or-later
"""Measurements record their method, show missed goals, and are updated from new runs."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest
from pages import figures
from pages.paths import ROOT

RESIZE = {
    "change": "resize",
    "outcome": "done",
    "rate_per_second": 50.0,
    "requests": 1000,
    "failed": 1,
    "orders_acknowledged": 10,
    "orders_found": 10,
    "p99_before_ms": 10,
    "p99_during_ms": 20,
    "longest_gap_seconds": 0.1,
}


@pytest.fixture
def runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return an empty results directory, and use a copy of docs/figures.json."""
    monkeypatch.setattr(figures, "FILE", Path(shutil.copy(figures.FILE, tmp_path)))
    (tmp_path / "runs").mkdir()
    return tmp_path / "runs"


def leave(folder: Path, kind: str, found: figures.Fields) -> None:
    path = folder / f"{len(list(folder.iterdir()))}.json"
    path.write_text(json.dumps({"kind": kind, "commit": "abc", "figures": found}))


def test_every_figure_has_its_method() -> None:
    for name, one in figures.read().items():
        assert set(one) - {"goal", "of", "note"} == {"what", "value", "unit", "command", "debian", "commit"}, name


def test_published_figures_come_from_a_known_commit() -> None:
    page = (ROOT / "docs" / "promises.md").read_text(encoding="utf-8")
    published = [figure for figure in figures.read().values() if " | ".join(figures.cells(figure)) in page]
    assert len(published) >= 15
    assert all(figure["debian"] and figure["commit"] and "dirty" not in figure["commit"] for figure in published)


def test_newest_run_updates_only_its_own_figure(runs: Path) -> None:
    before = figures.read()
    leave(runs, "converge", {"ratio": 9})
    leave(runs, "converge", {"ratio": 1.5, "packages": 33})
    assert figures.take(runs, "13") == ["converge.ratio"]
    fresh = before["converge.ratio"] | {"value": 1.5, "debian": "13", "commit": "abc"}
    assert figures.read() == before | {"converge.ratio": fresh}


def test_combines_three_resizes_and_shows_a_missed_goal(runs: Path) -> None:
    for found in (RESIZE, RESIZE, RESIZE | {"rate_per_second": 5}):
        leave(runs, "change", found)
    assert figures.take(runs, "13") == []
    leave(runs, "change", RESIZE)
    figures.take(runs, "13")
    assert figures.cells(figures.read()["resize.failed"])[1:3] == ("3 of 3,000 requests failed", "0, **missed**")
    assert figures.cells(figures.read()["resize.lost"])[1:3] == ("0 of 30 orders lost", "0")
