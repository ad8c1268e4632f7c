# SPDX-License-Identifier: GPL-3.0-or-later
"""Pause idle environments, and resume them on the first request or when a cron job is due.

The router forwards requests for a paused environment to this service. It holds each request until the application
responds, then redirects to the same URL with status 307, which preserves the method and the body.
"""

from __future__ import annotations

import http.client
import threading
import time
import traceback
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from trivet.branches import router
from trivet.branches.lifecycle import Integration
from trivet.branches.state import ACTIVE, APPLICATION_NUMBER, BranchEnvironment
from trivet.errors import TrivetError
from trivet.node.common.wait import wait_until
from trivet.node.specs.web import NGINX_PORT

CHECK_INTERVAL_SECONDS = 15.0
RESUME_TIMEOUT_SECONDS = 60.0
POLL_SECONDS = 0.1


def idle_environments(
    environments: list[BranchEnvironment], requested_hosts: frozenset[str], now: float, seconds: float
) -> list[BranchEnvironment]:
    """Return the running environments with no recent request, push or login.

    Args:
        seconds: The idle timeout. With 0, only environments that were resumed for a cron job are idle.
    """
    return [
        item
        for item in environments
        if item.state == ACTIVE
        and not item.asleep
        and item.host not in requested_hosts
        and (not item.used or (seconds > 0 and now - item.used >= seconds))
    ]


def next_due_for_cron(
    environments: list[BranchEnvironment], paused_at: Mapping[str, float], now: float, seconds: float
) -> BranchEnvironment | None:
    """Return the paused environment with the most overdue cron job, among those paused for at least ``seconds``.

    Only one is resumed at a time, to limit memory and CPU use.

    Args:
        paused_at: When each environment was paused, if known, in epoch seconds by ID.
    """
    due = [
        item
        for item in environments
        if item.state == ACTIVE
        and item.asleep
        and 0 < item.next_cron <= now
        and now - paused_at.get(item.id, 0.0) >= seconds
    ]
    return min(due, key=lambda item: item.next_cron, default=None)


class AutoResumeService(ThreadingHTTPServer):
    """The service on the grid machine that pauses and resumes environments.

    Args:
        idle_seconds: Idle time after which an environment is paused; 0 to disable.
        cron_seconds: Minimum pause before an environment is resumed for its cron jobs; 0 to disable.
        port: The loopback port that the router forwards requests to.
    """

    def __init__(self, integration: Integration, idle_seconds: float, cron_seconds: float, port: int) -> None:
        super().__init__(("127.0.0.1", port), _ResumeHandler)
        self._integration = integration
        self._controller = integration.idle_controller
        self._idle_seconds = idle_seconds
        self._cron_seconds = cron_seconds
        self._paused_at: dict[str, float] = {}

    def serve(self) -> None:
        threading.Thread(target=self._watch, daemon=True).start()
        self.serve_forever()

    def _watch(self) -> None:
        while True:
            time.sleep(CHECK_INTERVAL_SECONDS)
            for check in (self._resume_after_reboot, self._run_crons, self._pause_idle):
                with _logging_errors():
                    check()

    def _resume_after_reboot(self) -> None:
        """Resume the environments of other grid machines that rebooted. Those on this machine are resumed at boot."""
        for item in self._controller.stopped():
            self._controller.resume(item.project, item.branch)
            print(f"resumed {item.branch} after a reboot of {item.member}", flush=True)

    def _reachable_environments(self) -> list[BranchEnvironment]:
        unreachable = self._integration.members.unreachable(environments := self._integration.registry.list())
        return [item for item in environments if item.member not in unreachable]

    def _run_crons(self) -> None:
        environments = self._reachable_environments()
        if self._cron_seconds > 0 and (
            item := next_due_for_cron(environments, self._paused_at, time.time(), self._cron_seconds)
        ):
            # Set this first, so that a failed resume is not retried immediately.
            self._paused_at[item.id] = time.time()
            self._controller.resume_for_crons(item.project, item.branch)
            print(f"resumed {item.branch} to run its cron jobs", flush=True)

    def _pause_idle(self) -> None:
        if (requested_hosts := router.asked_lately()) is None:
            return
        for item in idle_environments(self._reachable_environments(), requested_hosts, time.time(), self._idle_seconds):
            with _logging_errors():
                if self._controller.rest(item):
                    self._paused_at[item.id] = time.time()
                    print(f"paused {item.branch}: no recent requests", flush=True)

    def resume_host(self, host: str) -> bool:
        """Resume the environment that serves a host name, and return whether its application responds."""
        environment = next((item for item in self._integration.registry.list() if item.serves_host(host)), None)
        if environment is None or environment.state != ACTIVE:
            return False
        self._controller.resume(environment.project, environment.branch)
        return wait_until(lambda: _is_responding(environment), RESUME_TIMEOUT_SECONDS, POLL_SECONDS)


@contextmanager
def _logging_errors() -> Iterator[None]:
    try:
        yield
    except TrivetError as error:
        print(error.message, flush=True)
    except Exception:  # The watcher thread must survive, or no environment is paused any more.
        traceback.print_exc()


def _is_responding(environment: BranchEnvironment) -> bool:
    """Return whether the application responds with anything but a gateway error."""
    connection = http.client.HTTPConnection(environment.address(APPLICATION_NUMBER), NGINX_PORT.default, timeout=10)
    try:
        connection.request("HEAD", "/", headers={"Host": environment.host})
        return connection.getresponse().status not in (502, 504)
    except OSError:
        return False
    finally:
        connection.close()


class _ResumeHandler(BaseHTTPRequestHandler):
    server: AutoResumeService
    protocol_version = "HTTP/1.1"

    def _resume_and_redirect(self) -> None:
        host = self.headers.get("Host", "").partition(":")[0].lower()
        try:
            resumed = self.server.resume_host(host)
        except TrivetError as error:
            print(f"{host}: {error.message}", flush=True)
            resumed = False
        scheme = "https" if self.headers.get("X-Forwarded-Proto") == "https" else "http"
        self.send_response(307 if resumed else 503)
        if resumed:
            self.send_header("Location", f"{scheme}://{self.headers['Host']}{self.path}")
        self.send_header("Cache-Control", "no-store")
        self.send_header("Content-Length", "0")
        self.send_header("Connection", "close")
        self.end_headers()

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = _resume_and_redirect

    def log_message(self, format: str, *args: object) -> None:
        """Log nothing: the router already logs requests."""
