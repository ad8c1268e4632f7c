# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether binary logs have all changes, by what ``mariadb-binlog`` says of them."""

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
    """Each log has what the program would say of it."""
    monkeypatch.setattr(binlog_check, "READER", ("cat",))


def logs(folder: Path, *found: tuple[int, list[int]]) -> list[Path]:
    """Logs by the last change that each names at its beginning, and its own changes."""
    paths = []
    for number, (before, changes) in enumerate(found, start=1):
        paths.append(folder / f"binlog.{number:06d}")
        paths[-1].write_text(START + LIST.format(before) + "".join(map(CHANGE.format, changes)))
    return paths


def test_a_log_that_begins_with_an_earlier_change_lacks_none(tmp_path: Path) -> None:
    """MariaDB 11.8, killed right after a commit, named change 5 at its next start. It had written change 6."""
    found = logs(tmp_path, (2, [3, 4, 5, 6]), (6, []), (5, [7]))
    assert binlog_check.intact(found, float("inf"), print) == found


def test_a_log_that_begins_after_lost_changes_is_refused(tmp_path: Path) -> None:
    found = logs(tmp_path, (2, [3, 4, 5, 6]), (6, []), (5, [8]))
    with pytest.raises(AgentError, match=r"changes before the binary log binlog\.000003 were lost"):
        binlog_check.intact(found, float("inf"), print)
