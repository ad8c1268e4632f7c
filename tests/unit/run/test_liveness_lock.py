# SPDX-License-Identifier: GPL-3.0-or-later
"""A dead local run is distinguished from a live one, and from a run on another machine."""

from __future__ import annotations

import subprocess
import sys
import time
from pathlib import Path

import pytest

from trivet.changes.run.lease import TIME_FORMAT, hold_liveness_lock, is_dead_local_run

OWNER = "operator@laptop:1"
DIES = (
    "import os; from trivet.changes.run.lease import hold_liveness_lock as alive; "
    "run = alive('operator@laptop:1'); run.__enter__(); os._exit(9)"
)


def moment(at: float) -> str:
    return time.strftime(TIME_FORMAT, time.gmtime(at))


@pytest.fixture(autouse=True)
def state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    return tmp_path


def test_live_run_is_not_dead_and_finished_run_leaves_no_file(state: Path) -> None:
    with hold_liveness_lock(OWNER):
        assert not is_dead_local_run(OWNER, moment(time.time()))
    assert not is_dead_local_run(OWNER, moment(time.time()))
    assert not list(state.glob("trivet/alive/*"))


def test_killed_run_is_reported_dead_once() -> None:
    assert subprocess.run([sys.executable, "-c", DIES], check=False).returncode == 9
    assert is_dead_local_run(OWNER, moment(time.time()))
    assert not is_dead_local_run(OWNER, moment(time.time()))


def test_same_owner_at_another_time_is_another_machine() -> None:
    assert subprocess.run([sys.executable, "-c", DIES], check=False).returncode == 9
    assert not is_dead_local_run(OWNER, moment(time.time() - 3600))
