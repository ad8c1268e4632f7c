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
from trivet.node.services.metrics.details import open_details
from trivet.node.services.metrics.errors import fatal_error
from trivet.node.services.metrics.samples import Sample
from trivet.node.services.metrics.transactions import MIN_FAILED_STATUS, Routes, Transaction, parse_datagram
from trivet.node.specs.metrics import DETAILS_FILE, SOCKET, WANTED_DIRECTORY

MAX_DATAGRAM_BYTES = 256 * 1024
MAX_STORED_PER_ROUND = 60
MAX_PER_ROUTE_PER_ROUND = 6
"""Limits what is stored during an overload, when every request is slow."""
MAX_PROFILE_REQUESTS = 100
PROFILE_REQUEST_SECONDS = 3600
PROFILE_INTERVAL_SECONDS = 60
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
        self._pending: list[tuple[Transaction, float]] = []
        self._stored_routes: list[str] = []
        self._profile_requests: dict[str, float] = {}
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
        buffer = bytearray(MAX_DATAGRAM_BYTES)
        while True:
            flags = 0
            with contextlib.suppress(BlockingIOError):
                while True:
                    size = self._socket.recv_into(buffer, 0, flags)
                    flags = socket.MSG_DONTWAIT
                    if item := parse_datagram(bytes(buffer[:size])):
                        with self._lock:
                            self._handle(item)
            time.sleep(PAUSE_SECONDS)

    def _handle(self, item: Transaction) -> None:
        self._routes.add(item)
        now = time.time()
        if item.stacks and self._profile_requests.pop(item.mark, None) is not None:
            (WANTED_DIRECTORY.default / item.mark).unlink(missing_ok=True)
            self._profiled[item.mark] = now
            is_wanted = True
        else:
            is_wanted = bool(item.stacks) and (WANTED_DIRECTORY.default / item.id).exists()
        if item.seconds >= self._slow_seconds and not item.stacks:
            self._request_profile(item.mark, now)
        if not (item.stacks or self._is_notable(item)):
            return
        if is_wanted or (
            len(self._stored_routes) < MAX_STORED_PER_ROUND
            and self._stored_routes.count(item.route) < MAX_PER_ROUTE_PER_ROUND
        ):
            self._stored_routes.append(item.route)
            self._pending.append((item, now))

    def _request_profile(self, mark: str, now: float) -> None:
        if mark in self._profile_requests or mark in self._profiled:
            return
        if len(self._profile_requests) >= MAX_PROFILE_REQUESTS:
            self._cancel_profile(next(iter(self._profile_requests)))
        with contextlib.suppress(OSError):
            (WANTED_DIRECTORY.default / mark).touch()
            self._profile_requests[mark] = now

    def _cancel_profile(self, mark: str) -> None:
        del self._profile_requests[mark]
        (WANTED_DIRECTORY.default / mark).unlink(missing_ok=True)

    def _is_notable(self, item: Transaction) -> bool:
        return item.seconds >= self._slow_seconds or item.status >= MIN_FAILED_STATUS or bool(item.fatal)

    def write(self) -> list[tuple[Transaction, float]]:
        """Store the pending requests and return them, each with its end time."""
        with self._lock:
            pending, self._pending = self._pending, []
        if not pending:
            return pending
        try:
            with open_details(DETAILS_FILE.default) as details:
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
            self._stored_routes = []
            self._profiled = {mark: at for mark, at in self._profiled.items() if now - at < PROFILE_INTERVAL_SECONDS}
            for mark in [mark for mark, at in self._profile_requests.items() if now - at > PROFILE_REQUEST_SECONDS]:
                self._cancel_profile(mark)
            samples = self._routes.samples()
            if review:
                self._routes.review()
            return samples
