# SPDX-License-Identifier: GPL-3.0-or-later
"""Persistent ``trivet-agent session`` processes, which avoid starting the agent for every request."""

from __future__ import annotations

import json
import os
import select
import subprocess
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from trivet.machines.remote.login import timeout_factor
from trivet.machines.remote.result import RemoteResult

OPEN_SECONDS = 10.0
CLOSE_SECONDS = 5.0
REOPEN_SECONDS = 20.0
READY = "ready"


class AgentSession:
    """One agent process that serves requests over an SSH connection.

    Args:
        command: The ssh argv that starts the agent.
        preface: Bytes to send first, for sudo.
    """

    def __init__(self, node: str, command: Sequence[str], preface: bytes) -> None:
        self._node = node
        self._unread = b""
        # In its own session, Ctrl-C does not reach ssh and cannot interrupt a step halfway.
        self._process = subprocess.Popen(
            list(command),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
            bufsize=0,
        )
        self._is_open = self._wait_until_ready(preface)
        if not self._is_open:
            self.close()

    @property
    def is_open(self) -> bool:
        """Whether the session accepts requests. False if it was lost, or if the agent does not support sessions."""
        return self._is_open and self._process.poll() is None

    def request(self, arguments: Sequence[str], timeout: float) -> RemoteResult | None:
        """Run an agent command. Return None if the request could not be sent.

        On timeout, close the session and report the node as unreachable.
        """
        try:
            if not self._send(arguments):
                self.close()
                return None
            line = _parse_object(self._read_line(timeout) or b"")
        except BaseException:
            # After Ctrl-C, the next request would otherwise receive the response to this one.
            self.kill()
            self.close()
            raise
        if line is None or "code" not in line:
            # Kill it instead of waiting: client requests may be on hold.
            self.kill()
            self.close()
            return RemoteResult.unreachable(self._node, f"no response within {timeout:.0f} s, or the session was lost")
        return RemoteResult(self._node, int(line["code"]), json.dumps(line["answer"]), "")

    def kill(self) -> None:
        """Kill the connection, which fails any pending request. Safe to call from another thread."""
        self._process.kill()

    def close(self) -> None:
        """Close the session. Safe to call more than once."""
        self._is_open = False
        for stream in (self._process.stdin, self._process.stdout):
            if stream is not None:
                stream.close()
        try:
            self._process.wait(CLOSE_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def _wait_until_ready(self, preface: bytes) -> bool:
        """Wait for the agent's ready message, skipping any output of the login shell. Return whether it arrived."""
        if self._process.stdin is not None and preface:
            with suppress(OSError):
                self._process.stdin.write(preface)
        deadline = time.monotonic() + OPEN_SECONDS * timeout_factor()
        while (raw_line := self._read_line(deadline - time.monotonic())) is not None:
            if (message := _parse_object(raw_line)) is not None:
                return message.get("session") == READY
        return False

    def _send(self, arguments: Sequence[str]) -> bool:
        if self._process.stdin is None or not self._is_open:
            return False
        try:
            self._process.stdin.write(json.dumps(list(arguments)).encode() + b"\n")
        except OSError:
            return False
        return True

    def _read_line(self, timeout: float) -> bytes | None:
        """Read the next line. Return None on timeout or end of output."""
        deadline = time.monotonic() + timeout
        while b"\n" not in self._unread:
            remaining = deadline - time.monotonic()
            if self._process.stdout is None or remaining <= 0:
                return None
            if select.select([self._process.stdout], [], [], remaining)[0]:
                data = os.read(self._process.stdout.fileno(), 65536)
                if not data:
                    return None
                self._unread += data
        line, self._unread = self._unread.split(b"\n", 1)
        return line


def _parse_object(line: bytes) -> dict[str, Any] | None:
    try:
        parsed = json.loads(line)
    except ValueError:
        return None
    return parsed if isinstance(parsed, dict) else None


class ReconnectingSession:
    """A node's session, reopened on demand at least REOPEN_SECONDS after it fails."""

    def __init__(self, open_session: Callable[[], AgentSession]) -> None:
        self._open_session = open_session
        self._lock = threading.Lock()
        self._session: AgentSession | None = None
        self._not_before = 0.0
        self._enabled = True

    def request(self, arguments: Sequence[str], timeout: float) -> RemoteResult | None:
        """Run an agent command through the session.

        Returns:
            None if nothing was sent, because there is no session or another thread is using it. The caller must
            then run the command separately.
        """
        if not self._lock.acquire(blocking=False):
            return None
        try:
            session = self._ensure_open()
            if session is None:
                return None
            result = None
            try:
                result = session.request(arguments, timeout)
            finally:
                if result is None or not result.reached:
                    self._not_before = time.monotonic() + REOPEN_SECONDS
            return result
        finally:
            self._lock.release()

    def open(self) -> None:
        """Open the session now, so that the next request does not wait for it."""
        with self._lock:
            self._not_before = 0.0
            self._ensure_open()

    def set_enabled(self, enabled: bool) -> None:
        """Enable or disable the session. Disable it while the agent or the machine may be replaced."""
        with self._lock:
            self._enabled = enabled
            self._not_before = 0.0
            if not enabled and self._session is not None:
                self._session.close()
                self._session = None

    def abandon(self) -> None:
        """Disable and kill the session without waiting for another thread's pending request."""
        self._enabled = False
        if (session := self._session) is not None:
            session.kill()

    def _ensure_open(self) -> AgentSession | None:
        if self._session is not None and self._session.is_open:
            return self._session
        if not self._enabled or time.monotonic() < self._not_before:
            return None
        if self._session is not None:
            self._session.close()
        self._session = self._open_session()
        if self._session.is_open:
            return self._session
        # Each attempt on an unreachable node takes seconds.
        self._not_before = time.monotonic() + REOPEN_SECONDS
        return None
