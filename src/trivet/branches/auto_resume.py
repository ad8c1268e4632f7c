# SPDX-License-Identifier: GPL-3.0-or-later
"""Wakes environments at the first request and for their crons, and puts those to sleep that nobody asks for.

The router sends requests for a host that sleeps here. They wait until the application answers, and are then sent to the
same address again (307: the method and what was posted stay), where the router leads to the application by now.
"""

from __future__ import annotations

import http.client
import threading
import time
from collections.abc import Callable, Mapping
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import ClassVar

from trivet.branches import router
from trivet.branches.lifecycle import Integration
from trivet.branches.state import ACTIVE, APPLICATION_NUMBER, BranchEnvironment
from trivet.errors import TrivetError
from trivet.node.specs.web import NGINX_PORT

LOOK_SECONDS = 15.0
ANSWERS_SECONDS = 60.0
POLL_SECONDS = 0.1


def idle(
    environments: list[BranchEnvironment], asked: frozenset[str], now: float, seconds: float
) -> list[BranchEnvironment]:
    """Those that may sleep: nobody asked for them, pushed to them or entered them for so long, or since they slept.

    Args:
        asked: hosts that were asked for lately.
        now: epoch seconds.
        seconds: 0 for those alone that were woken by a cron.
    """
    return [
        item
        for item in environments
        if item.state == ACTIVE
        and not item.asleep
        and item.host not in asked
        and (not item.used or (seconds > 0 and now - item.used >= seconds))
    ]


def first_due(
    environments: list[BranchEnvironment], slept: Mapping[str, float], now: float, seconds: float
) -> BranchEnvironment | None:
    """The one to be woken for its crons: it sleeps, one of them is due, and it has slept for so long.

    One at a time: all of them together would need the memory and the cores of as many as are awake.

    Args:
        slept: since when those sleep that are known to, by their ids; epoch seconds, as ``now``.
    """
    due = [
        item
        for item in environments
        if item.state == ACTIVE
        and item.asleep
        and 0 < item.next_cron <= now
        and now - slept.get(item.id, 0.0) >= seconds
    ]
    return min(due, key=lambda item: item.next_cron, default=None)


class Waker:
    """The service of a grid machine.

    Args:
        idle_seconds: after which an environment sleeps; 0 for never.
        cron_seconds: that one sleeps at least before it is woken for its crons; 0 for never.
        port: of this machine itself, where the router finds it.
    """

    def __init__(self, integration: Integration, idle_seconds: float, cron_seconds: float, port: int) -> None:
        self._integration = integration
        self._port = port
        self._idle_seconds = idle_seconds
        self._cron_seconds = cron_seconds
        self._slept: dict[str, float] = {}

    def serve(self) -> None:
        """Serve for ever."""
        threading.Thread(target=self._watch, daemon=True).start()
        waker = self

        class Handler(_Request):
            of: ClassVar[Waker] = waker

        ThreadingHTTPServer(("127.0.0.1", self._port), Handler).serve_forever()

    def _watch(self) -> None:
        while True:
            time.sleep(LOOK_SECONDS)
            self._tried(self._start_again)
            self._tried(self._run_crons)
            self._tried(self._doze)

    @staticmethod
    def _tried(act: Callable[[], None]) -> None:
        try:
            act()
        except TrivetError as error:
            print(error.message, flush=True)

    def _start_again(self) -> None:
        """The start of this machine wakes its own environments; here are those of others that come back."""
        for item in self._integration.sleeping.stopped():
            self._integration.sleeping.wake(item.project, item.branch)
            print(f"{item.branch} is awake again: {item.member} was started", flush=True)

    def _reached(self) -> list[BranchEnvironment]:
        """The environments whose machine answers."""
        lost = self._integration.members.lost(known := self._integration.registry.list())
        return [item for item in known if item.member not in lost]

    def _run_crons(self) -> None:
        known = self._reached()
        if self._cron_seconds > 0 and (item := first_due(known, self._slept, time.time(), self._cron_seconds)):
            # However it ends, it is not tried again at once.
            self._slept[item.id] = time.time()
            self._integration.sleeping.wake_for_crons(item.project, item.branch)
            print(f"{item.branch} is awake for its crons", flush=True)

    def _doze(self) -> None:
        if (asked := router.asked_lately()) is None:
            return
        for item in idle(self._reached(), asked, time.time(), self._idle_seconds):
            self._tried(partial(self._rest, item))

    def _rest(self, item: BranchEnvironment) -> None:
        if self._integration.sleeping.rest(item):
            self._slept[item.id] = time.time()
            print(f"{item.branch} sleeps: nobody asked for it", flush=True)

    def wake(self, host: str) -> bool:
        """Wake the environment of a host; whether there is one that answers now.

        Raises:
            TrivetError: it does not start.
        """
        found = next((item for item in self._integration.registry.list() if item.answers(host)), None)
        if found is None or found.state != ACTIVE:
            return False
        self._integration.sleeping.wake(found.project, found.branch)
        end = time.monotonic() + ANSWERS_SECONDS
        while not _answers(found):
            if time.monotonic() > end:
                return False
            time.sleep(POLL_SECONDS)
        return True


def _answers(found: BranchEnvironment) -> bool:
    """Whether the application answers, whatever it says."""
    connection = http.client.HTTPConnection(found.address(APPLICATION_NUMBER), NGINX_PORT.default, timeout=10)
    try:
        connection.request("HEAD", "/", headers={"Host": found.host})
        return connection.getresponse().status not in (502, 504)
    except OSError:
        return False
    finally:
        connection.close()


class _Request(BaseHTTPRequestHandler):
    of: ClassVar[Waker]
    protocol_version = "HTTP/1.1"

    def _woken(self) -> None:
        host = self.headers.get("Host", "").partition(":")[0].lower()
        try:
            awake = self.of.wake(host)
        except TrivetError as error:
            print(f"{host}: {error.message}", flush=True)
            awake = False
        scheme = "https" if self.headers.get("X-Forwarded-Proto") == "https" else "http"
        self.send_response(307 if awake else 503)
        if awake:
            self.send_header("Location", f"{scheme}://{self.headers['Host']}{self.path}")
        self.send_header("Cache-Control", "no-store")
        self.send_header("Content-Length", "0")
        self.send_header("Connection", "close")
        self.end_headers()

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = _woken

    def log_message(self, format: str, *args: object) -> None:
        """The router has a log of requests."""
