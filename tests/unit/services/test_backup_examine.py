# SPDX-License-Identifier: GPL-3.0-or-later
"""The problems that backup verification detects."""

from __future__ import annotations

import hashlib
import io
import tarfile
from contextlib import nullcontext
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock

import pytest

from trivet.node.services.backup import examine
from trivet.node.services.backup.catalogue import Files
from trivet.node.services.backup.database import _CopyMonitor
from trivet.node.services.backup.examine import row_count_mismatches, verify_files
from trivet.node.services.backup.rows import parse_counts

CONTENT = {"/srv/shared/a": b"one", "/srv/shared/media/ü b": b"two"}


def archive(content: dict[str, bytes]) -> io.BytesIO:
    stream = io.BytesIO()
    with tarfile.open(fileobj=stream, mode="w") as made:
        for name, data in content.items():
            item = tarfile.TarInfo(name.lstrip("/"))
            item.size = len(data)
            made.addfile(item, io.BytesIO(data))
    stream.seek(0)
    return stream


def noted(content: dict[str, bytes]) -> Files:
    sample = {name: hashlib.sha256(data).hexdigest() for name, data in content.items()}
    return Files(snapshot="f", number=len(content), bytes=6, added=6, root="/srv/shared", sample=sample)


@pytest.mark.parametrize(
    ("there", "problems"),
    [
        (CONTENT, []),
        ({**CONTENT, "/srv/shared/a": b"One"}, ["srv/shared/a does not match its checksum"]),
        ({"/srv/shared/a": b"one"}, ["/srv/shared/media/ü b is missing", "expected 2 files, found 1"]),
    ],
)
def test_compares_files_with_the_manifest(there: Any, problems: Any) -> None:
    assert verify_files(noted(CONTENT), archive(there))["problems"] == problems


def test_extracts_the_files_that_the_application_needs(tmp_path: Path) -> None:
    content = {f"{tmp_path}/env.php": b"small", f"{tmp_path}/film.mp4": b"large film"}
    found = verify_files(noted(content), archive(content), lambda _path, size: size < 9)
    assert found["problems"] == []
    assert [path.name for path in tmp_path.iterdir()] == ["env.php"]


def test_reports_row_count_mismatches() -> None:
    assert row_count_mismatches({"shop.a": 2, "shop.b": 3}, {"shop.a": 2, "shop.b": 3, "shop.new": 1}) == []
    assert row_count_mismatches({"shop.a": 2, "shop.b": 3}, {"shop.a": 1}) == [
        "shop.a: expected 2 rows, found 1",
        "shop.b: expected 3 rows, found no table",
    ]
    many = {f"shop.t{number}": 1 for number in range(30)}
    assert row_count_mismatches(many, {})[-1] == "and 20 more tables"


@pytest.mark.parametrize(
    ("rows", "status", "problems"),
    [(3, "OK", []), (2, "OK", ["shop.a: expected 3 rows, found 2"]), (3, "Corrupt", ["`shop`.`a`: Corrupt"])],
)
def test_checks_row_counts_and_table_integrity(monkeypatch, rows, status, problems) -> None:
    server, backup = MagicMock(), MagicMock()
    backup.database.counts = {"shop.a": 3}
    server.rows.return_value = {"shop.a": rows}
    server.ask.side_effect = ["`shop`.`a`\n", f"shop.a\tcheck\tstatus\t{status}\n"]
    monkeypatch.setattr(examine, "RestoredServer", lambda _folder: server)
    assert examine.verify_database(backup, io.BytesIO())["problems"] == problems


def test_table_names_may_contain_a_tab() -> None:
    assert parse_counts(iter(["shop.a\t3", "shop.b\tc\t4"])) == {"shop.a": 3, "shop.b\tc": 4}


class Rows:
    """A fake connection that returns a fixed GTID."""

    def __init__(self, position: str) -> None:
        self.position = position

    def freeze(self) -> str:
        return self.position


@pytest.mark.parametrize(("seen", "exact"), [("1-1-37", True), ("1-1-38", False), ("", False)])
def test_row_counts_are_exact_only_at_the_gtid_of_the_copy(seen: Any, exact: Any) -> None:
    copy = _CopyMonitor(Rows(seen), nullcontext)
    for line in (
        "[00] 2026-12-18 21:28:20 Starting BACKUP STAGE BLOCK_COMMIT",
        "[00] 2026-12-18 21:28:20 Acquired locks for BACKUP STAGE BLOCK_COMMIT",
        "[00] 2026-12-18 21:28:21 Starting BACKUP STAGE END",
        "[00] 2026-12-18 21:28:21 MySQL binlog position: filename 'binlog.000001', position '56307', "
        "GTID of the last change '1-1-37'",
    ):
        copy.feed(line)
    assert (copy.exact, copy.position) == (exact, "1-1-37")
