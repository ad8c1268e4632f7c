# SPDX-License-Identifier: GPL-3.0-or-later
"""Readers trigger no extra polls, and a failing or hanging topic does not block the others."""

from __future__ import annotations

import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, nullcontext
from typing import Any

import pytest

from trivet.console_backend import watch
from trivet.console_backend.wire import Refused
from trivet.errors import InputError, RemoteError


class Counted:
    def __init__(self) -> None:
        self.asked: Counter[str] = Counter()
        self.store = threading.Event()

    def outdated(self) -> bool:
        self.asked["round"] += 1
        return False

    def read(self, topic: str) -> Any:
        self.asked[topic] += 1
        if topic == "backups":
            self.store.wait(60)
        if topic == "runs":
            raise RemoteError("no node answers")
        return {"topic": topic}


def until(holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + 30
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.001)


def test_many_readers_share_one_poll_while_backups_hang(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch, "TICK_SECONDS", 0.001)
    monkeypatch.setitem(watch.POLL_INTERVALS, "status", (60, 60))
    sight = Counted()
    with closing(watch.Watch("live", lambda name: nullcontext(sight))) as watching:
        until(lambda: watching.last("status").value and sight.asked["round"] > 50)
        assert (sight.asked["status"], sight.asked["backups"]) == (1, 1)
        assert watching.last("runs").error == "no node answers"
        sight.store.set()
        watching.refresh()
        until(lambda: sight.asked["backups"] == 2)


def test_reports_a_missing_inventory_and_reads_it_later(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch, "RETRY_SECONDS", 0.001)
    sight = Counted()

    def opened(name: str) -> Any:
        if not sight.store.is_set():
            raise InputError("there is no inventory")
        return nullcontext(sight)

    with closing(watch.Watch("live", opened)) as watching:
        until(lambda: watching.last("status").error == "there is no inventory")
        sight.store.set()
        until(lambda: watching.last("status").value)


class ClosingReader(Counted):
    """A reader whose queries of backups and guard rules last until it closes, and then end as ``ending`` does."""

    def __init__(self, ending):
        super().__init__()
        self.ending = ending
        self.changed, self.closed = threading.Event(), threading.Event()

    def outdated(self):
        return self.changed.is_set()

    def close(self):
        self.closed.set()

    def guard_rules(self):
        return self.read("guard")

    def read(self, topic):
        if topic not in ("backups", "guard"):
            return super().read(topic)
        self.asked[topic] += 1
        assert self.closed.wait(30)
        return self.ending()


def fail_after_shutdown():
    raise RuntimeError("cannot schedule new futures after shutdown")


def fail_to_connect():
    raise RemoteError("the connection was closed")


@pytest.fixture(params=[fail_after_shutdown, fail_to_connect, dict], ids=["crash", "error", "incomplete"])
def first_reader(request, monkeypatch):
    monkeypatch.setattr(watch, "TICK_SECONDS", 0.001)
    return ClosingReader(request.param)


def test_a_poll_that_a_reload_interrupts_is_repeated(first_reader, caplog):
    second = Counted()
    readers = iter([closing(first_reader), nullcontext(second)])
    with closing(watch.Watch("live", lambda name: next(readers))) as watching:
        until(lambda: first_reader.asked["backups"])
        first_reader.changed.set()
        until(lambda: second.asked["backups"])
        assert watching.last("backups") == watch.Reading()
        second.store.set()
        until(lambda: watching.last("backups").value == {"topic": "backups"})
    assert not caplog.records


def test_a_query_that_a_reload_interrupts_is_refused(first_reader):
    readers = iter([closing(first_reader), nullcontext(Counted())])
    with closing(watch.Watch("live", lambda name: next(readers))) as watching, ThreadPoolExecutor() as pool:
        until(lambda: first_reader.asked["backups"])
        query = pool.submit(watching.query, "guard_rules")
        until(lambda: first_reader.asked["guard"])
        first_reader.changed.set()
        with pytest.raises(Refused) as refused:
            query.result()
    assert refused.value.status == 503


def test_stopping_during_a_poll_logs_no_error(first_reader, caplog):
    threads = set(threading.enumerate())
    with closing(watch.Watch("live", lambda name: closing(first_reader))):
        until(lambda: first_reader.asked["backups"])
    until(lambda: set(threading.enumerate()) <= threads)
    assert not caplog.records


@pytest.mark.parametrize("slow", ["status", "journal"])
def test_a_poll_that_outlasts_the_stop_logs_no_error(slow, monkeypatch, caplog):
    monkeypatch.setattr(watch, "TICK_SECONDS", 0.001)
    monkeypatch.setattr(watch, "CLOSE_SECONDS", 0.01)
    started, stopped = threading.Event(), threading.Event()

    class SlowReader(Counted):
        def read(self, topic):
            if topic != slow:
                return []
            started.set()
            assert stopped.wait(30)
            return fail_after_shutdown()

        def journal(self, run):
            return self.read("journal")

    threads = set(threading.enumerate())
    with closing(watch.Watch("live", lambda name: nullcontext(SlowReader()))) as watching:
        watching.journal({"id": "1"})
        assert started.wait(30)
    stopped.set()
    until(lambda: set(threading.enumerate()) <= threads)
    assert not caplog.records
