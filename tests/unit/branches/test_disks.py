# SPDX-License-Identifier: GPL-3.0-or-later
"""Btrfs quota accounting stays enabled, and is rescanned when inconsistent."""

from __future__ import annotations

import subprocess
from pathlib import Path
from typing import Any

import pytest

from trivet.branches import disks


@pytest.mark.parametrize(("inconsistent", "rescans"), [("0", 0), ("1", 1)])
def test_keeps_quota_accounting_consistent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, inconsistent: str, rescans: int
) -> None:
    groups = tmp_path / "1234" / "qgroups"
    groups.mkdir(parents=True)
    (groups / "drop_subtree_threshold").write_text("3\n")
    (groups / "inconsistent").write_text(f"{inconsistent}\n")
    ran: list[Any] = []
    answer = subprocess.CompletedProcess([], 0, "1234\n", "")
    monkeypatch.setattr(disks, "run_unchecked", lambda _words: answer)
    monkeypatch.setattr(disks, "run", lambda words, **_options: ran.append(words))
    disks.ensure_quota_accounting(pytest.fail, tmp_path)
    assert (groups / "drop_subtree_threshold").read_text() == "8"
    assert len(ran) == rescans
    disks.ensure_quota_accounting(pytest.fail, tmp_path / "none")
