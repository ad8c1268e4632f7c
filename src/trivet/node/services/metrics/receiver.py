# SPDX-License-Identifier: GPL-3.0-or-later
"""Receive PHP's datagrams: count every request, store the notable ones, and request profiles of slow paths."""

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
"""Limits what is stored during an overload, when every request is slow."""
MOST_WANTED = 100
WANTED_SECONDS = 3600
AGAIN_SECONDS = 60
"""Minimum interval between profiles of one slow path."""
PAUSE_SECONDS = 0.05
"""Datagrams are read in batches, because waking up costs more than counting. The socket queues 512 of them."""

log = logging.getLogger(__name__)


class Receiver:
    """Binds its socket on creation. :meth:`serve` runs in its own thread."""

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
        # The directory restricts access to the application's group.
        SOCKET.default.chmod(0o666)

    def serve(self) -> NoReturn:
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
        """Store the pending requests and return them, each with its end time."""
        with self._lock:
            pending, self._kept = self._kept, []
        if not pending:
            return pending
        try:
            with opened(DETAILS_FILE.default) as details:
                for item, ended in pending:
                    details.add_request(item, ended, notable=self._is_notable(item))
                    if item.fatal:
                        details.add_error(fatal_error(item.fatal, item.fatal_place), ended, request=item.id)
        except AgentError as error:
            log.warning("cannot store requests: %s", error)
        return pending

    def round(self, *, review: bool) -> tuple[list[Sample], list[Sample]]:
        """Return the counters (see :meth:`Routes.samples`) and reset the per-round limits."""
        now = time.time()
        with self._lock:
            self._taken = []
            self._profiled = {mark: at for mark, at in self._profiled.items() if now - at < AGAIN_SECONDS}
            for mark in [mark for mark, at in self._wanted.items() if now - at > WANTED_SECONDS]:
                self._unwant(mark)
            samples = self._routes.samples()
            if review:
                self._routes.review()
            return samples
