# SPDX-License-Identifier: GPL-3.0-or-later
"""Activity records and the push queue."""

from __future__ import annotations

import json
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from trivet.errors import InputError, LeaseHeld
from trivet.push import queue as turn
from trivet.push.activity import DONE, FAILED, REFUSED, RUNNING, Activity, activities, read_log, save
from trivet.push.queue import Queue, find_superseding_push
from trivet.push.refs import Push

PUSH = Push("production", "shop-live", "", "b" * 40)


def begun(directory: Path, told: list[str], new: str = PUSH.new) -> Activity:
    push = Push(PUSH.branch, PUSH.environment, PUSH.old, new)
    return Activity.begin(directory, told.append, kind="push", project="shop", push=push, by="anna")


def test_stores_an_activity_with_its_log(tmp_path: Path) -> None:
    told: list[str] = []
    activity = begun(tmp_path, told)
    activity.line("Building")
    assert [item.state for item in activities(tmp_path)] == [RUNNING]
    activity.end(DONE, "it serves")
    (kept,) = activities(tmp_path, "shop-live")
    assert (kept.state, kept.verdict, kept.by, kept.branch) == (DONE, "it serves", "anna", "production")
    assert kept.ended is not None and kept.ended >= kept.began
    assert read_log(tmp_path, kept.id) == "Building\n"
    assert told == ["Building"]
    assert activities(tmp_path, "other") == []


def test_reports_an_unreadable_record_and_lists_the_others(tmp_path: Path) -> None:
    for state in (DONE, REFUSED):
        begun(tmp_path, []).end(state, state)
    first, second = sorted(tmp_path.glob("*.json"))
    later = {**json.loads(first.read_text()), "of_a_later_trivet": 1}
    first.write_text(json.dumps(later))
    (tmp_path / "0-damaged.json").write_text("")
    (tmp_path / "1-list.json").write_text("[]")
    found = {item.id: item for item in activities(tmp_path, "shop-live")}
    assert {found[first.stem].state, found[second.stem].state} == {DONE, REFUSED}
    for name in ("0-damaged", "1-list"):
        assert found[name].state == FAILED and f"{name}.json cannot be read" in found[name].verdict


def test_an_activity_whose_process_was_killed_has_failed(tmp_path: Path) -> None:
    script = (
        "import os, sys; from pathlib import Path; from trivet.push.activity import Activity;"
        "from trivet.push.refs import Push;"
        "push = Push('b', 'e', '', 'c' * 40);"
        "Activity.begin(Path(sys.argv[1]), print, kind='push', project='shop', push=push, by='x');"
        "os.kill(os.getpid(), 9)"
    )
    subprocess.run([sys.executable, "-c", script, str(tmp_path)], check=False)
    (kept,) = activities(tmp_path)
    assert kept.state == FAILED


@pytest.mark.parametrize("name", ["x", "../x", "", "*"])
def test_reads_logs_of_listed_activities_only(tmp_path: Path, name: str) -> None:
    (tmp_path / "x.log").write_text("secret")
    with pytest.raises(InputError, match="no activity"):
        read_log(tmp_path, name)


def test_a_second_push_waits_and_names_the_first(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(turn, "POLL_SECONDS", 0.01)
    first, told = begun(tmp_path, []), []
    entered = threading.Event()
    waits = threading.Event()

    def say(line: str) -> None:
        told.append(line)
        waits.set()

    second = begun(tmp_path, [])

    def other() -> None:
        with Queue(tmp_path, "shop-live", 10, say).lock(second.record.id):
            entered.set()

    with Queue(tmp_path, "shop-live", 10, say).lock(first.record.id):
        thread = threading.Thread(target=other)
        thread.start()
        assert waits.wait(5)
        assert not entered.is_set()
    thread.join(5)
    assert entered.is_set()
    assert told == [f"Waiting for {first.record.summary}"]
    assert "by anna" in told[0]


def test_waiting_times_out(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(turn, "POLL_SECONDS", 0.01)
    told: list[str] = []
    with pytest.raises(LeaseHeld, match="timed out after 0 s waiting for a rollout"):
        Queue(tmp_path, "e", 0.05, told.append).wait_for(lambda: "a rollout")
    assert told == ["Waiting for a rollout"]


def test_does_not_wait_for_another_environment(tmp_path: Path) -> None:
    told: list[str] = []
    with Queue(tmp_path, "a", 1, told.append).lock("1"), Queue(tmp_path, "b", 1, told.append).lock("2"):
        assert told == []


def test_detects_a_push_superseded_while_waiting(tmp_path: Path) -> None:
    own = begun(tmp_path, [])
    faster = begun(tmp_path, [], new="c" * 40)
    assert find_superseding_push(own.record, activities(tmp_path)) is None
    faster.end(FAILED, "")
    assert find_superseding_push(own.record, activities(tmp_path)) is None
    faster.record.state = DONE
    save(tmp_path, faster.record)
    found = find_superseding_push(own.record, activities(tmp_path))
    assert found is not None and found.id == faster.record.id
    # A push that builds on the other one may continue.
    own.record.old = "c" * 40
    assert find_superseding_push(own.record, activities(tmp_path)) is None
