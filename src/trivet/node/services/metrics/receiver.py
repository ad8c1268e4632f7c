# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes PHP's datagrams: counts each request, keeps the telling ones, and has slow paths profiled."""

from __future__ import annotations

import contextlib
import logging
import socket
import threading
import time
from typing import NoReturn

from trivet.node.common.errors import AgentError
from trivet.node.services.metrics.details import opened
from trivet.node.services.metrics.errors import fatal_error
from trivet.node.services.metrics.samples import Sample
from trivet.node.services.metrics.transactions import FAILED, Routes, Transaction, transaction_of
from trivet.node.specs.metrics import DETAILS_FILE, SOCKET, WANTED_DIRECTORY

LARGEST_DATAGRAM = 256 * 1024
KEPT_A_ROUND = 60
OF_A_ROUTE_A_ROUND = 6
"""In an overload every request is slow."""
MOST_WANTED = 100
WANTED_SECONDS = 3600
AGAIN_SECONDS = 60
"""Between two profiles of one slow path."""
PAUSE_SECONDS = 0.05
"""Datagrams wait so long, and are read together: waking up costs more than counting. Their queue has 512 places."""

log = logging.getLogger(__name__)


class Receiver:
    """Listens from now on. :meth:`serve` has a thread of its own."""

    def __init__(self, slow_seconds: float) -> None:
        self._slow_seconds = slow_seconds
        self._lock = threading.Lock()
        self._routes = Routes()
        self._kept: list[tuple[Transaction, float]] = []
        self._taken: list[str] = []
        self._wanted: dict[str, float] = {}
        self._profiled: dict[str, float] = {}
        WANTED_DIRECTORY.default.mkdir(exist_ok=True)
        for path in WANTED_DIRECTORY.default.iterdir():
            path.unlink(missing_ok=True)
        SOCKET.default.unlink(missing_ok=True)
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._socket.bind(str(SOCKET.default))
        # Its folder lets the application's group alone in.
        SOCKET.default.chmod(0o666)

    def serve(self) -> NoReturn:
        """Receive for ever."""
        buffer = bytearray(LARGEST_DATAGRAM)
        while True:
            flags = 0
            with contextlib.suppress(BlockingIOError):
                while True:
                    size = self._socket.recv_into(buffer, 0, flags)
                    flags = socket.MSG_DONTWAIT
                    if item := transaction_of(bytes(buffer[:size])):
                        with self._lock:
                            self._take(item)
            time.sleep(PAUSE_SECONDS)

    def _take(self, item: Transaction) -> None:
        self._routes.add(item)
        now = time.time()
        if item.stacks and self._wanted.pop(item.mark, None) is not None:
            (WANTED_DIRECTORY.default / item.mark).unlink(missing_ok=True)
            self._profiled[item.mark] = now
            is_wanted = True
        else:
            is_wanted = bool(item.stacks) and (WANTED_DIRECTORY.default / item.id).exists()
        if item.seconds >= self._slow_seconds and not item.stacks:
            self._want(item.mark, now)
        if not (item.stacks or self._is_notable(item)):
            return
        if is_wanted or (len(self._taken) < KEPT_A_ROUND and self._taken.count(item.route) < OF_A_ROUTE_A_ROUND):
            self._taken.append(item.route)
            self._kept.append((item, now))

    def _want(self, mark: str, now: float) -> None:
        if mark in self._wanted or mark in self._profiled:
            return
        if len(self._wanted) >= MOST_WANTED:
            self._unwant(next(iter(self._wanted)))
        with contextlib.suppress(OSError):
            (WANTED_DIRECTORY.default / mark).touch()
            self._wanted[mark] = now

    def _unwant(self, mark: str) -> None:
        del self._wanted[mark]
        (WANTED_DIRECTORY.default / mark).unlink(missing_ok=True)

    def _is_notable(self, item: Transaction) -> bool:
        return item.seconds >= self._slow_seconds or item.status >= FAILED or bool(item.fatal)

    def write(self) -> list[tuple[Transaction, float]]:
        """Write the requests that were kept; each of them with the moment of its end."""
        with self._lock:
            kept, self._kept = self._kept, []
        if not kept:
            return kept
        try:
            with opened(DETAILS_FILE.default) as details:
                for item, ended in kept:
                    details.add_request(item, ended, notable=self._is_notable(item))
                    if item.fatal:
                        details.add_error(fatal_error(item.fatal, item.fatal_place), ended, request=item.id)
        except AgentError as problem:
            log.warning("requests were not kept: %s", problem)
        return kept

    def round(self, *, review: bool) -> tuple[list[Sample], list[Sample]]:
        """The counters as :meth:`Routes.samples` gives them. The limits of a round begin anew."""
        now = time.time()
        with self._lock:
            self._taken = []
            self._profiled = {mark: at for mark, at in self._profiled.items() if now - at < AGAIN_SECONDS}
            for mark in [mark for mark, at in self._wanted.items() if now - at > WANTED_SECONDS]:
                self._unwant(mark)
            found = self._routes.samples()
            if review:
                self._routes.review()
            return found
