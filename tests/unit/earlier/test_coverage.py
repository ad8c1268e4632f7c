# SPDX-License-Identifier: GPL-3.0-or-later
"""Every kind of stored file has a fixture, and a test opens every fixture."""

from __future__ import annotations

import importlib
import tomllib
from pathlib import Path

import pytest

from tests.unit.earlier.fixtures import RELEASES, STORED, directories_of, matching
from tests.unit.earlier.writes import find_writes
from trivet.node.health import formats

TABLE = tomllib.loads((STORED / "writes.toml").read_text(encoding="utf-8"))
TESTED_ELSEWHERE = {"7ef5897", "0ffdd6b", "__pycache__"}
COMMITS = sorted(
    {path.name for path in STORED.iterdir() if path.is_dir() and not path.match(RELEASES)} - TESTED_ELSEWHERE
)


def problems(root: Path, table: dict) -> list[str]:
    """Compare the writes of a checkout with a table in the format of ``writes.toml``."""
    found, listed = find_writes(root), table["writes"]
    kinds = {kind for entries in listed.values() for kind in entries}
    messages = [
        f"{path} writes in lines {found.get(path, [])}, but the table lists {listed.get(path, [])}"
        for path in sorted({*found, *listed})
        if len(found.get(path, [])) != len(listed.get(path, []))
    ]
    for kind in sorted(kinds - table["exempt"].keys()):
        if kind not in table["stored"] or not matching(STORED, table["stored"][kind]):
            messages.append(f"{kind} has no fixture")
    return messages + [f"nothing writes {kind}" for kind in sorted(table["stored"].keys() - kinds)]


def test_every_write_has_a_fixture_or_an_exemption() -> None:
    messages = problems(STORED.parents[1], TABLE)
    assert not messages, "\n".join(["Update tests/stored/writes.toml; see tests/stored/README.md.", *messages])


def test_every_numbered_format_has_a_fixture() -> None:
    numbered = {name.lower() for name, value in vars(formats).items() if isinstance(value, formats.Format)}
    assert numbered - TABLE["stored"].keys() == set()


@pytest.mark.parametrize("commit", COMMITS)
def test_a_test_opens_every_fixture(commit: str) -> None:
    tests = vars(importlib.import_module(f"tests.unit.earlier.test_{commit}")).values()
    patterns = [pattern for test in tests for pattern in getattr(test, "opens", ())]
    for directory in directories_of(commit):
        assert matching(directory, "*") - matching(directory, *patterns) == set()
        assert [pattern for pattern in patterns if not matching(directory, pattern)] == []


def checkout(root: Path, name: str, source: str) -> Path:
    (root / name).parent.mkdir(parents=True)
    (root / name).write_text(source)
    return root


@pytest.mark.parametrize(
    ("name", "source"),
    [
        ("src/new.py", "replace_file(path, text)"),
        ("src/new.py", "(folder / 'new.json').write_text(text)"),
        ("src/new.py", "path.open('a')"),
        ("src/new.py", "open(path, mode='wb')"),
        ("src/new.py", "os.open(path, os.O_WRONLY | os.O_CREAT)"),
        ("src/new.py", "sqlite3.connect(path)"),
        ("src/new.py", "write_vault(path, content)"),
        ("src/new.py", "BackupState(config).write('new', {})"),
        ("src/new.py", "ask(f'INSERT INTO {table} VALUES (1)')"),
        ("plugins/new.py", "path.touch()"),
        ("roles/new/templates/new.json.j2", "{{ settings | to_nice_json }}"),
    ],
)
def test_a_new_write_is_reported(tmp_path: Path, name: str, source: str) -> None:
    table = {"writes": {}, "stored": {}, "exempt": {}}
    assert problems(checkout(tmp_path, name, source), table) == [f"{name} writes in lines [1], but the table lists []"]


@pytest.mark.parametrize(
    ("kinds", "stored", "expected"),
    [
        (["lock"], {}, ["src/new.py writes in lines [2, 3], but the table lists ['lock']"]),
        (["lock", "new"], {}, ["new has no fixture"]),
        (["lock", "new"], {"new": "260d6c55/missing.json"}, ["new has no fixture"]),
        (["lock", "new"], {"new": "260d6c55/node/node.json"}, []),
    ],
)
def test_a_further_write_in_a_listed_file_needs_a_fixture(tmp_path: Path, kinds, stored, expected) -> None:
    root = checkout(tmp_path, "src/new.py", "path.open('rb')\nlock.open('w')\nreplace_file(path, text)\n")
    assert problems(root, {"writes": {"src/new.py": kinds}, "stored": stored, "exempt": TABLE["exempt"]}) == expected
