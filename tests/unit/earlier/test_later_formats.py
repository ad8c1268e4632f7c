# SPDX-License-Identifier: GPL-3.0-or-later
"""In files written by a newer Trivet, unknown keys are ignored and a newer format is not misread."""

from __future__ import annotations

import json
import sqlite3
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.acme import lego
from trivet.node.services.application import static
from trivet.node.services.application.upgrade import forecast
from trivet.node.services.metrics.details import open_details
from trivet.node.services.solr import cores


def test_metrics_details(tmp_path: Path) -> None:
    path = tmp_path / "details.sqlite"
    with open_details(path):
        pass
    with closing(sqlite3.connect(path)) as connection:
        connection.execute("ALTER TABLE errors ADD COLUMN later")
        with open_details(path) as details:
            details.add_error(SimpleNamespace(kind="a", place="b", message="c", stack=""), 1.0)
            assert [row["message"] for row in details.errors(0)] == ["c"]
        connection.execute("PRAGMA user_version = 2")
    with pytest.raises(AgentError, match="a newer Trivet"), open_details(path):
        pass
    assert path.exists()


def test_other_files_of_format_2(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in (forecast.PLAN_FILE, static.SOURCES_FILE, cores.APPLIED_FILE, "acme.json"):
        (tmp_path / name).write_text(json.dumps({"format": 2, "files": "a", "stores": "b"}))
    monkeypatch.setattr(static.generated, "directory_of", lambda _instance: tmp_path)
    monkeypatch.setattr(lego, "SETTINGS_FILE", SimpleNamespace(default=tmp_path / "acme.json"))
    assert static._read_sources(None) == {}
    for read in (
        lambda: forecast.is_upgraded(SimpleNamespace(directory=tmp_path)),
        lambda: cores.configure(tmp_path.parent, "", None, {tmp_path.name: {"files": {}, "properties": {}}}),
        lego.Order.load,
    ):
        with pytest.raises((AgentError, cores.SolrError), match="a newer Trivet"):
            read()
