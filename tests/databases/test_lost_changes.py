# SPDX-License-Identifier: GPL-3.0-or-later
"""Binary logs with a gap, as a cluster member has after a power loss."""

from __future__ import annotations

import shutil
import time
from pathlib import Path

import pytest

from tests.databases.conftest import Begin
from trivet.node.common.errors import AgentError
from trivet.node.services.backup.binlog_check import continues_from, has_sequence_reset, replayable_logs
from trivet.node.services.backup.restored import RestoredServer

LATEST = float("inf")


@pytest.fixture
def logs(begin: Begin, tmp_path: Path) -> list[Path]:
    """Three logs: the first ends with change 4, the second has none, the third begins with change 15."""
    server = begin("server", "--log-bin=binlog", "--server-id=1")
    server.ask("CREATE DATABASE s; CREATE TABLE s.t (id INT PRIMARY KEY); INSERT INTO s.t VALUES (1)")
    server.ask("INSERT INTO s.t VALUES (2); FLUSH BINARY LOGS")
    time.sleep(2)
    server.ask("FLUSH BINARY LOGS")
    server.ask("SET SESSION gtid_seq_no = 15; INSERT INTO s.t VALUES (3)")
    server.ask("INSERT INTO s.t VALUES (4); FLUSH BINARY LOGS")
    copies = tmp_path / "copies"
    copies.mkdir()
    originals = sorted((tmp_path / "server" / "data").glob("binlog.??????"))[-4:-1]
    return [Path(shutil.copy2(path, copies)) for path in originals]


def test_refuses_to_replay_across_a_gap(logs: list[Path]) -> None:
    last = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(logs[0].stat().st_mtime))
    with pytest.raises(AgentError, match=rf"changes before binary log binlog\.\d+ were lost .* use --to '{last}'"):
        replayable_logs(logs, LATEST, print, "0-1-2")


def test_restores_up_to_the_gap(logs: list[Path]) -> None:
    assert replayable_logs(logs, logs[0].stat().st_mtime - 1, print, "0-1-2") == logs[:2]


def test_logs_that_begin_after_the_backup_are_refused(logs: list[Path]) -> None:
    with pytest.raises(AgentError, match="a gap between the backup and the first binary log"):
        replayable_logs(logs[1:], LATEST, print, "0-1-2")
    assert replayable_logs(logs[:2], LATEST, print, "0-1-2") == logs[:2]


def test_gap_before_the_backup_is_ignored(logs: list[Path]) -> None:
    assert replayable_logs(logs, LATEST, print, "0-1-14") == logs


def test_detects_whether_logs_continue_from_a_backup(logs: list[Path]) -> None:
    assert continues_from(logs[:2], "0-1-2") and continues_from(logs, "0-1-14")
    assert not continues_from(logs, "0-1-2")
    # After a full state transfer, even if the cluster used another GTID domain at the time of the backup.
    assert not continues_from(logs[1:2], "0-1-2") and not continues_from(logs[1:2], "1-1-2")


def test_replay_ignores_local_changes_of_the_backup_node(logs: list[Path], tmp_path: Path) -> None:
    server = RestoredServer(tmp_path / "server")
    server.ask("DELETE FROM s.t")
    server.replay(logs, "0-1-2,1001-1-3", LATEST)
    assert server.ask("SELECT COUNT(*) FROM s.t").strip() == "4"
    assert server.ask("SELECT _utf8mb4 x'c3bc'").strip() == "ü"


def test_detects_a_sequence_reset_after_the_backup(logs: list[Path]) -> None:
    before, after = time.time() - 3600, time.time()
    assert has_sequence_reset(logs, "1-1-500", before) and has_sequence_reset(logs, "0-1-500", before)
    assert not has_sequence_reset(logs, "0-1-2", after), "the cluster's own first change"
    assert not has_sequence_reset(logs, "1001-1-3", before), "the cluster had not counted yet"
    assert not has_sequence_reset(logs[1:], "0-1-2", before)
