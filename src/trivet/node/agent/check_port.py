# SPDX-License-Identifier: GPL-3.0-or-later
"""The server for HAProxy's agent checks: one request line, one response line.

Three HAProxies send about twelve checks per second. asyncio streams need a task, a timeout and five loop iterations per
check (2 % of a core at fifty per second). Instead, the kernel reports a connection only once its line has arrived
(``TCP_DEFER_ACCEPT``), and it is answered and closed in the iteration that accepts it.
"""

from __future__ import annotations

import asyncio
import contextlib
import socket
from collections.abc import Awaitable, Callable

from trivet.node.services.proxy.haproxy import CHECK_PORT

REQUEST_SECONDS = 2.0
REQUEST_BYTES = 64
BACKLOG = 256
ACCEPT_RETRY_SECONDS = 0.5
"""How long to stop accepting connections when no file descriptors are left."""

RequestHandler = Callable[[str], str | Awaitable[str]]
"""Maps a request line to its response."""


class CheckPort:
    """Serves one listening socket until closed. Must be created in a running event loop."""

    def __init__(self, listener: socket.socket, replies: RequestHandler) -> None:
        listener.setblocking(False)
        self._listener = listener
        self._replies = replies
        self._loop = asyncio.get_running_loop()
        self._waiting: set[asyncio.Task[None]] = set()
        self._loop.add_reader(listener, self._accept)

    def close(self) -> None:
        self._loop.remove_reader(self._listener)
        self._listener.close()

    def _accept(self) -> None:
        try:
            connection, _ = self._listener.accept()
        except (BlockingIOError, ConnectionAbortedError):
            return
        except OSError:
            self._loop.remove_reader(self._listener)
            self._loop.call_later(ACCEPT_RETRY_SECONDS, self._resume)
            return
        connection.setblocking(False)
        line = b""
        with contextlib.suppress(OSError):
            line = connection.recv(REQUEST_BYTES)
        response = self._replies(_parse_request(line)) if line.endswith(b"\n") else None
        if isinstance(response, str):
            # One line always fits into the send buffer of a new connection.
            with connection, contextlib.suppress(OSError):
                connection.send(f"{response}\n".encode())
        else:
            task = self._loop.create_task(self._respond_later(connection, line, response))
            self._waiting.add(task)
            task.add_done_callback(self._waiting.discard)

    def _resume(self) -> None:
        if self._listener.fileno() >= 0:
            self._loop.add_reader(self._listener, self._accept)

    async def _respond_later(
        self, connection: socket.socket, line: bytes, response: str | Awaitable[str] | None
    ) -> None:
        """Handle the slow path: the request is incomplete, or the response must be awaited."""
        with connection, contextlib.suppress(OSError, TimeoutError):
            async with asyncio.timeout(REQUEST_SECONDS):
                while response is None:
                    chunk = await self._loop.sock_recv(connection, REQUEST_BYTES)
                    line += chunk
                    if not chunk or len(line) > REQUEST_BYTES:
                        return
                    if b"\n" in line:
                        response = self._replies(_parse_request(line))
                answer = response if isinstance(response, str) else await response
                await self._loop.sock_sendall(connection, f"{answer}\n".encode())


def _parse_request(line: bytes) -> str:
    return line.partition(b"\n")[0].decode(errors="replace").strip()


def create_listener(address: str, port: int = CHECK_PORT) -> socket.socket:
    """Listen on an address, which need not be assigned to this node yet (IP_FREEBIND)."""
    listener = socket.socket()
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    listener.setsockopt(socket.IPPROTO_IP, getattr(socket, "IP_FREEBIND", 15), 1)
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, int(REQUEST_SECONDS))
    listener.bind((address, port))
    listener.listen(BACKLOG)
    return listener
