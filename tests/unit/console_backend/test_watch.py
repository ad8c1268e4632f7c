# SPDX-License-Identifier: GPL-3.0-or-later
"""Readers trigger no extra polls, and a failing or hanging topic does not block the others."""

from __future__ import annotations

import threading
import time
from collections import Counter
from collections.abc import Callable
from contextlib import closing, nullcontext
from typing import Any

import pytest

from trivet.console_backend import watch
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
