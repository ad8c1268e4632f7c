# SPDX-License-Identifier: GPL-3.0-or-later
"""Detection of gaps in binary logs from the output of ``mariadb-binlog``."""

from __future__ import annotations

from pathlib import Path

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.backup import binlog_check

START = "#261224 21:43:05 server id 1  end_log_pos 256 CRC32 0x0aeaf888 \tStart: binlog v 4 created 261224 at startup\n"
LIST = "#261224 21:43:05 server id 1  end_log_pos 299 CRC32 0xe1e97f51 \tGtid list [0-1-{}]\n"
CHANGE = (
    "#261224 21:43:06 server id 1  end_log_pos 381 CRC32 0x4d0f74b4 \tGTID 0-1-{} trans thread_id=5\n"
    "#261224 21:43:06 server id 1  end_log_pos 663 CRC32 0x065ba091 \tXid = 3\n"
)


@pytest.fixture(autouse=True)
def told(monkeypatch: pytest.MonkeyPatch) -> None:
    """Treat each log file's content as the output of mariadb-binlog."""
    monkeypatch.setattr(binlog_check, "READER", ("cat",))


def logs(folder: Path, *found: tuple[int, list[int]]) -> list[Path]:
    """Create logs, each from the last change listed in its header and its own changes."""
    paths = []
    for number, (before, changes) in enumerate(found, start=1):
        paths.append(folder / f"binlog.{number:06d}")
        paths[-1].write_text(START + LIST.format(before) + "".join(map(CHANGE.format, changes)))
    return paths


def test_stale_log_header_is_not_a_gap(tmp_path: Path) -> None:
    """MariaDB 11.8, killed right after committing change 6, can list change 5 at its next start."""
    found = logs(tmp_path, (2, [3, 4, 5, 6]), (6, []), (5, [7]))
    assert binlog_check.replayable_logs(found, float("inf"), print) == found


def test_rejects_a_log_that_starts_after_lost_changes(tmp_path: Path) -> None:
    found = logs(tmp_path, (2, [3, 4, 5, 6]), (6, []), (5, [8]))
    with pytest.raises(AgentError, match=r"changes before binary log binlog\.000003 were lost"):
        binlog_check.replayable_logs(found, float("inf"), print)
