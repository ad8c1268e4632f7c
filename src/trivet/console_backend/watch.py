# SPDX-License-Identifier: GPL-3.0-or-later
"""Poll each cluster with one watcher, however many browsers are open. Pages show its latest readings."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Any

from trivet.console_backend.cluster_reader import ClusterReader, ReaderFactory
from trivet.console_backend.wire import Data, Refused
from trivet.errors import TrivetError

POLL_INTERVALS: Mapping[str, tuple[float, float]] = {
    "runs": (5, 60),
    "status": (5, 60),
    "releases": (120, 900),
    "backups": (120, 1800),
    "metrics": (30, 3600),
}
"""Poll intervals by topic: while a page is open, and otherwise."""
SLOW_TOPICS = ("releases", "backups", "metrics")
"""Topics that are read in their own threads, because a backup repository may not respond for minutes."""
WATCHED_SECONDS = 30.0
JOURNAL_SECONDS = 3.0
REOPEN_SECONDS = 900.0
"""Reload the inventory at least this often, because it may be dynamic."""
RETRY_SECONDS = 15.0
TICK_SECONDS = 0.5
CLOSE_SECONDS = 5.0
QUERY_CACHE_SECONDS = 10.0
QUERY_LOCK_SECONDS = 60.0


@dataclass(frozen=True, slots=True)
class Reading:
    """The result or error of a poll. ``at`` is in epoch seconds, and 0 before the first poll."""

    value: Any = None
    error: str = ""
    at: float = 0.0


class Watch:
    """Polls a cluster in the background until it is closed.

    Attributes:
        looks: Number of queries sent to the nodes.
    """

    def __init__(self, inventory: str, opened: ReaderFactory) -> None:
        self.looks = 0
        self._open = partial(opened, inventory)
        self._readings: dict[str, Reading] = {}
        self._journals: dict[str, Reading] = {}
        self._requested_journals: set[str] = set()
        self._outdated: set[str] = set()
        self._slow: dict[str, threading.Thread] = {}
        self._last_viewed = 0.0
        self._reader: ClusterReader | None = None
        self._query_lock = threading.Lock()
        self._query_cache: dict[tuple[str | int, ...], Reading] = {}
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def last(self, topic: str) -> Reading:
        """Return the latest reading of a topic, without blocking."""
        self._last_viewed = time.time()
        return self._readings.get(topic, Reading())

    def journal(self, run: Data) -> Data | None:
        """Return a run with its journal lines, or None until they have been read."""
        cached = self._journals.get(run["id"], Reading())
        settled = cached.value and all(cached.value[key] == run[key] for key in ("state", "seconds"))
        if not settled and time.time() - cached.at > JOURNAL_SECONDS:
            self._requested_journals.add(run["id"])
        return dict(cached.value) if cached.value else None

    def query(self, method: str, *arguments: str | int, cached: bool = True) -> Data:
        """Call a method of the reader. Only one query at a time reaches the nodes, and results are cached briefly."""
        if (reader := self._reader) is None or not self._query_lock.acquire(timeout=QUERY_LOCK_SECONDS):
            raise _unavailable()
        try:
            self._query_cache = {
                key: old for key, old in self._query_cache.items() if time.time() - old.at < QUERY_CACHE_SECONDS
            }
            if (question := (method, *arguments)) not in self._query_cache or not cached:
                self.looks += 1
                value = self._call_while_open(reader, method, *arguments)
                self._query_cache[question] = Reading(value, at=time.time())
            return dict(self._query_cache[question].value)
        finally:
            self._query_lock.release()

    def refresh(self) -> None:
        """Schedule the slow topics to be read again, after a change."""
        self._outdated.update(SLOW_TOPICS)

    def close(self) -> None:
        """Stop polling, and wait briefly for the connections to close."""
        self._closed.set()
        self._thread.join(CLOSE_SECONDS)

    def _run(self) -> None:
        while not self._closed.is_set():
            failed = _reading(self._watch)
            if failed.error:
                self._readings["status"] = failed
                self._outdated.add("status")
                self._closed.wait(RETRY_SECONDS)

    def _watch(self) -> None:
        with self._open() as reader:
            self._readings["about"] = Reading(reader.read("about"), at=time.time())
            self._reader = reader
            ends = time.monotonic() + REOPEN_SECONDS
            try:
                while time.monotonic() < ends and not reader.outdated():
                    self._poll_due(reader)
                    if self._closed.wait(TICK_SECONDS):
                        return
            finally:
                self._reader = None

    def _call_while_open(self, reader: ClusterReader, method: str, *arguments: str | int) -> Any:
        """Call a method of the reader. Its result or error is invalid if the reader or watcher closes meanwhile."""
        try:
            return getattr(reader, method)(*arguments)
        finally:
            if reader is not self._reader or self._closed.is_set():
                raise _unavailable()

    def _poll_due(self, reader: ClusterReader) -> None:
        for topic, (watched, idle) in POLL_INTERVALS.items():
            last = self._readings.get(topic, Reading())
            interval = watched if time.time() - self._last_viewed < WATCHED_SECONDS else idle
            if abs(time.time() - last.at) < interval and topic not in self._outdated:
                continue
            if topic not in SLOW_TOPICS:
                self._poll(reader, topic)
            elif topic not in self._slow or not self._slow[topic].is_alive():
                self._slow[topic] = threading.Thread(target=self._poll, args=(reader, topic), daemon=True)
                self._slow[topic].start()
        for run in list(self._requested_journals)[:1]:
            self.looks += 1
            self._journals[run] = _reading(partial(self._call_while_open, reader, "journal", run))
            self._requested_journals.discard(run)

    def _poll(self, reader: ClusterReader, topic: str) -> None:
        self.looks += 1
        self._outdated.discard(topic)
        before = self._readings.get(topic)
        now = _reading(partial(self._call_while_open, reader, "read", topic))
        if reader is not self._reader:
            self._outdated.add(topic)
            return
        self._readings[topic] = now
        if topic == "runs" and before and (states := _states(now)) != _states(before):
            self._journals = {run: item for run, item in self._journals.items() if run in states}
            self.refresh()


class Watches:
    def __init__(self, opened: ReaderFactory) -> None:
        self._opened = opened
        self._lock = threading.Lock()
        self._all: dict[str, Watch] = {}

    def get(self, inventory: str) -> Watch:
        """Return a cluster's watcher, starting it on first use."""
        with self._lock:
            if inventory not in self._all:
                self._all[inventory] = Watch(inventory, self._opened)
            return self._all[inventory]

    def close(self) -> None:
        for watch in list(self._all.values()):
            watch.close()


def _unavailable() -> Refused:
    return Refused(HTTPStatus.SERVICE_UNAVAILABLE, "the nodes cannot be queried right now", "reload the page")


def _states(runs: Reading) -> dict[str, str]:
    return {run["id"]: run["state"] for run in runs.value or ()}


def _reading(read: Callable[[], Any]) -> Reading:
    """Call ``read``, and capture any error for display so that the polling thread survives."""
    try:
        return Reading(read(), "", time.time())
    except TrivetError as error:
        return Reading(None, error.message, time.time())
    except Exception as error:
        # Polls in progress always fail during interpreter shutdown.
        if threading.main_thread().is_alive():
            logging.exception("polling a cluster failed")
        return Reading(None, f"unexpected error: {type(error).__name__}", time.time())
