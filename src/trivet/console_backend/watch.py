# SPDX-License-Identifier: GPL-3.0-or-later
"""One watcher for each cluster, however many browsers are open: pages show what it saw last."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Any

from trivet.console_backend.cluster_reader import ClusterReader, Open
from trivet.console_backend.wire import Data, Refused
from trivet.errors import TrivetError

PAUSES_SECONDS: Mapping[str, tuple[float, float]] = {
    "runs": (5, 60),
    "status": (5, 60),
    "releases": (120, 900),
    "backups": (120, 1800),
    "metrics": (30, 3600),
}
"""Between two looks: while somebody watches, and while nobody does."""
SLOW = ("releases", "backups", "metrics")
"""Have threads of their own: a store may be silent for minutes."""
WATCHED_SECONDS = 30.0
JOURNAL_SECONDS = 3.0
REOPEN_SECONDS = 900.0
"""After which the inventory is read anew in any case: it may be a cloud's."""
RETRY_SECONDS = 15.0
TICK_SECONDS = 0.5
MEASURED_SECONDS = 10.0
"""For so long an answer about metrics is given again."""
TURN_SECONDS = 60.0


@dataclass(frozen=True, slots=True)
class Reading:
    """What a look gave, or why it gave nothing; ``at`` is in epoch seconds, 0 before the first."""

    value: Any = None
    error: str = ""
    at: float = 0.0


class Watch:
    """Looks at a cluster from now on, until it is closed.

    Attributes:
        looks: how often it has asked the nodes anything.
    """

    def __init__(self, inventory: str, opened: Open) -> None:
        self.looks = 0
        self._open = partial(opened, inventory)
        self._readings: dict[str, Reading] = {}
        self._journals: dict[str, Reading] = {}
        self._wanted: set[str] = set()
        self._outdated: set[str] = set()
        self._slow: dict[str, threading.Thread] = {}
        self._asked = 0.0
        self._sight: ClusterReader | None = None
        self._measuring = threading.Lock()
        self._measured: dict[tuple[str | int, ...], Reading] = {}
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def last(self, topic: str) -> Reading:
        """What was seen last; it never waits."""
        self._asked = time.time()
        return self._readings.get(topic, Reading())

    def journal(self, run: Data) -> Data | None:
        """A listed run with its lines; None until they are read."""
        known = self._journals.get(run["id"], Reading())
        settled = known.value and all(known.value[key] == run[key] for key in ("state", "seconds"))
        if not settled and time.time() - known.at > JOURNAL_SECONDS:
            self._wanted.add(run["id"])
        return dict(known.value) if known.value else None

    def measured(self, *question: str | int) -> Data:
        """Ask about metrics now. One question at a time reaches the nodes, however many browsers ask.

        Raises:
            TrivetError: there is no answer.
        """
        if (sight := self._sight) is None or not self._measuring.acquire(timeout=TURN_SECONDS):
            raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "the nodes cannot be asked now", "load the page again")
        try:
            self._measured = {
                key: old for key, old in self._measured.items() if time.time() - old.at < MEASURED_SECONDS
            }
            if question not in self._measured:
                self.looks += 1
                self._measured[question] = Reading(sight.measured(str(question[0]), *question[1:]), at=time.time())
            return dict(self._measured[question].value)
        finally:
            self._measuring.release()

    def refresh(self) -> None:
        """Something has changed: read the slow topics soon."""
        self._outdated.update(SLOW)

    def close(self) -> None:
        """End, and wait a moment for the connections to be closed."""
        self._closed.set()
        self._thread.join(5)

    def _run(self) -> None:
        while not self._closed.is_set():
            failed = _reading(self._watch)
            self._sight = None
            if failed.error:
                self._readings["status"] = failed
                self._outdated.add("status")
                self._closed.wait(RETRY_SECONDS)

    def _watch(self) -> None:
        with self._open() as sight:
            self._readings["about"] = Reading(sight.read("about"), at=time.time())
            self._sight = sight
            ends = time.monotonic() + REOPEN_SECONDS
            while time.monotonic() < ends and not sight.outdated():
                self._round(sight)
                if self._closed.wait(TICK_SECONDS):
                    return

    def _round(self, sight: ClusterReader) -> None:
        for topic, (watched, idle) in PAUSES_SECONDS.items():
            last = self._readings.get(topic, Reading())
            pause = watched if time.time() - self._asked < WATCHED_SECONDS else idle
            if abs(time.time() - last.at) < pause and topic not in self._outdated:
                continue
            if topic not in SLOW:
                self._look(sight, topic)
            elif topic not in self._slow or not self._slow[topic].is_alive():
                self._slow[topic] = threading.Thread(target=self._look, args=(sight, topic), daemon=True)
                self._slow[topic].start()
        for run in list(self._wanted)[:1]:
            self.looks += 1
            self._journals[run] = _reading(partial(sight.journal, run))
            self._wanted.discard(run)

    def _look(self, sight: ClusterReader, topic: str) -> None:
        self.looks += 1
        self._outdated.discard(topic)
        before = self._readings.get(topic)
        now = self._readings[topic] = _reading(partial(sight.read, topic))
        if topic == "runs" and before and (states := _states(now)) != _states(before):
            self._journals = {run: item for run, item in self._journals.items() if run in states}
            self.refresh()


class Watches:
    """Those of all clusters, by their inventories."""

    def __init__(self, opened: Open) -> None:
        self._opened = opened
        self._lock = threading.Lock()
        self._all: dict[str, Watch] = {}

    def of(self, inventory: str) -> Watch:
        """The watcher of a cluster; it begins when it is first asked for."""
        with self._lock:
            if inventory not in self._all:
                self._all[inventory] = Watch(inventory, self._opened)
            return self._all[inventory]

    def close(self) -> None:
        """End them all."""
        for watch in list(self._all.values()):
            watch.close()


def _states(runs: Reading) -> dict[str, str]:
    return {run["id"]: run["state"] for run in runs.value or ()}


def _reading(read: Callable[[], Any]) -> Reading:
    """A look whose failure is shown on the page, and ends no thread."""
    try:
        return Reading(read(), "", time.time())
    except TrivetError as error:
        return Reading(None, error.message, time.time())
    except Exception as error:
        # While Python ends, every look that is under way fails.
        if threading.main_thread().is_alive():
            logging.exception("a look at a cluster failed")
        return Reading(None, f"unexpected: {type(error).__name__}", time.time())
