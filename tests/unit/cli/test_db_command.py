# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet db load``: prompts and input validation."""

from __future__ import annotations

import gzip
from dataclasses import replace
from pathlib import Path

import pytest
from typer.testing import CliRunner

from tests.unit.environments import environment
from trivet.cli import db
from trivet.errors import InputError
from trivet.machines.app_access.application import ApplicationClient


@pytest.fixture
def loaded(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> list[bytes]:
    """Record the SQL that reaches the database. The environment is named after the ENV argument."""
    taken: list[bytes] = []
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    given = environment()
    relationships = {"database": {"scheme": "mysql", "path": "shop"}}
    monkeypatch.setattr("trivet.operations.application.locate_environment", lambda name: replace(given, name=name))
    monkeypatch.setattr(
        "trivet.api.data.connect_to_application",
        lambda found, _node, **_options: ApplicationClient(found, found.nodes[0], "shop-0", {}, relationships),
    )
    monkeypatch.setattr(ApplicationClient, "load", lambda _self, _relationship, lines: taken.extend(lines))
    monkeypatch.setattr(ApplicationClient, "query", lambda *_arguments: "table\titem\ntable\tsale\n")
    return taken


def refused(*words: str, given: bytes = b"") -> InputError:
    result = CliRunner().invoke(db.app, ["load", *words], input=given)
    assert isinstance(result.exception, InputError)
    return result.exception


def test_production_requires_yes(loaded: list[bytes], tmp_path: Path) -> None:
    dump = tmp_path / "dump.sql"
    dump.write_text("SELECT 1;")
    error = refused("production", str(dump))
    assert "the database shop of production, which is production" in error.message and "--yes" in str(
        error.next_command
    )
    assert loaded == []


def test_fails_early_without_a_terminal(loaded: list[bytes]) -> None:
    assert "the database shop of staging" in refused("staging", given=b"SELECT 1;").message
    assert "is not a file" in refused("staging", "/nowhere").message
    assert loaded == []


def test_loads_a_dump_from_a_pipe(loaded: list[bytes]) -> None:
    packed = gzip.compress(b"SELECT 1;\nSELECT 2;\n")
    result = CliRunner().invoke(db.app, ["load", "staging", "--yes"], input=packed)
    assert result.exit_code == 0 and b"\nSELECT 1;\nSELECT 2;\n" in b"".join(loaded)
    assert "the database shop of staging: loaded" in result.output


def test_loads_nothing_from_a_truncated_or_corrupt_file(loaded: list[bytes], tmp_path: Path) -> None:
    dump, begun = tmp_path / "dump.sql", b"-- MySQL dump 10.13\nDROP TABLE a;\n"
    packed = gzip.compress(begun)
    for content, why in {packed: "truncated", packed[:-5]: "corrupt", packed[:10] + b"\xff" * 9: "corrupt"}.items():
        dump.write_bytes(content)
        assert f"{dump} is {why}" in refused("staging", str(dump), "--yes").message
    dump.write_text("SELECT 1;")
    assert "creates no table" in refused("staging", str(dump), "--yes", "--replace").message
    assert loaded == []


def test_prompt_lists_the_tables_to_drop(loaded, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(db, "_require_prompt", lambda *_arguments, **_options: None)
    (dump := tmp_path / "dump.sql").write_text("CREATE TABLE item (id INT);")
    result = CliRunner().invoke(db.app, ["load", "staging", str(dump), "--replace"], input="n\n")
    assert "shop will lose 1 tables that are not in the dump: sale" in result.output
    assert "no end marker, so it may be truncated" in result.output
    assert result.exit_code == 1 and loaded == []
