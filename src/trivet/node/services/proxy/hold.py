# SPDX-License-Identifier: GPL-3.0-or-later
"""Hold ports: accept a connection, wait until HAProxy has a server for it, then splice the two.

HAProxy rejects connections immediately when a backend has no server. As the fallback server, a hold port turns a
switchover, a failover election, or web servers that are too busy for their checks into latency instead of errors.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import random
import socket
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.health.config import HAPROXY_SOCKET
from trivet.node.services.proxy.haproxy import (
    RESPONSE_TIMEOUT_SECONDS,
    STICKY_BACKEND,
    SWITCHOVER_BACKEND,
    Server,
    choose,
    entry_commands,
    parse_entry,
    parse_stat,
    raise_if_rejected,
    real_servers,
    stat_command,
)
from trivet.node.specs.registry import BACKENDS

HOLD_SECONDS = 20.0
"""The maximum time to hold a connection, unless its backend has a longer limit."""
REQUEST_SECONDS = 300.0
"""The maximum time to hold an HTTP request (as on Platform.sh). It is below HAProxy's timeout for held requests
(``haproxy.cfg``), so that the client gets a response instead of a broken connection."""
OVERLOAD_SECONDS = 60.0
"""How long requests wait for web servers that are too busy for their checks, before these count as dead."""
HELD_LIMIT = 1024
"""The maximum number of held and spliced connections per port. Further ones are rejected."""
HELD_REQUESTS_LIMIT = 3000
"""The limit for HTTP requests: 10 per second and node for the whole hold. Each needs two file descriptors
(``LimitNOFILE``)."""
REQUESTS_PER_PROCESSOR = 2
"""Held requests are released this many at a time, plus one for each newer request that a server is processing.
Releasing all at once would make servers with cold caches fail their health checks. With a fixed number, newer requests
would take nearly all the capacity."""
SLOT_SECONDS = 5.0
"""A released request that takes longer than this no longer delays the next one."""
POLL_SECONDS = 0.05
WATCH_SECONDS = 0.5
"""How often to check the servers of spliced connections."""
CONNECT_SECONDS = 2.0
PEERS_SECONDS = 6.0
"""How long to wait for the other nodes to report the writer. HAProxy's peers need up to 5 s after a start."""
CHUNK_BYTES = 65536

TRY_AGAIN = (
    b"HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/plain; charset=utf-8\r\nRetry-After: 10\r\n"
    b"Cache-Control: no-store\r\nConnection: close\r\n\r\nThis page is not available. Please try again in a moment.\n"
)
"""The response to a request that times out, exceeds the limit, or has no server to wait for."""

QueryPeerWriters = Callable[[], Awaitable[list[str | None]]]
"""Returns each other node's writer: a name, "" if it has none yet, or None if it did not respond."""

log = logging.getLogger(__name__)


class AsyncRuntime:
    """The asyncio variant of ``haproxy.Runtime``."""

    def __init__(self, path: Path = HAPROXY_SOCKET) -> None:
        self.path = path

    async def ask(self, command: str) -> str:
        try:
            async with asyncio.timeout(RESPONSE_TIMEOUT_SECONDS):
                reader, writer = await asyncio.open_unix_connection(str(self.path))
                try:
                    writer.write(f"{command}\n".encode())
                    return (await reader.read()).decode(errors="replace")
                finally:
                    writer.close()
        except (OSError, TimeoutError) as error:
            raise AgentError(f"HAProxy is not responding on {self.path}: {error}") from error

    async def tell(self, command: str) -> None:
        raise_if_rejected(command, await self.ask(command))


def elect(servers: Sequence[Server], peer_writers: Sequence[str | None], waited: float) -> Server | None:
    """Choose the writer for a node whose stick table is empty. Return None if it is too early to decide.

    The other nodes' choice takes precedence, so that a freshly started node does not move the cluster's writer.

    Args:
        peer_writers: The result of :data:`QueryPeerWriters`.
        waited: Seconds since the first attempt.
    """
    names = Counter(name for name in peer_writers if name)
    if names:
        return choose(servers, max(sorted(names), key=lambda name: names[name]))
    if None in peer_writers and waited < PEERS_SECONDS:
        return None
    return choose(servers)


class HoldPort:
    def __init__(self, backend: str, port: int, runtime: AsyncRuntime, ask_peers: QueryPeerWriters) -> None:
        self.backend = backend
        self.port = port
        self._runtime = runtime
        self._ask_peers = ask_peers
        self._any_server = BACKENDS[backend].any_server
        self._seconds = REQUEST_SECONDS if self._any_server else max(HOLD_SECONDS, BACKENDS[backend].hold_limit_seconds)
        self._limit = HELD_REQUESTS_LIMIT if self._any_server else HELD_LIMIT
        self._queue = asyncio.Lock()
        self._used_slots = 0
        self._slot_freed = asyncio.Event()
        self._pending_poll: asyncio.Future[tuple[Server, ...]] | None = None
        self._connections: set[asyncio.Task[None]] = set()
        self._spliced: dict[asyncio.Task[None], str] = {}
        self._watcher: asyncio.Task[None] | None = None

    @property
    def counts(self) -> dict[str, object]:
        return {
            "waiting": len(self._connections) - len(self._spliced),
            "spliced": dict(Counter(self._spliced.values())),
        }

    async def serve(self) -> None:
        loop = asyncio.get_running_loop()
        with socket.create_server(("127.0.0.1", self.port), backlog=512) as listener:
            listener.setblocking(False)
            while True:
                client, _ = await loop.sock_accept(listener)
                if len(self._connections) >= self._limit:
                    self._refuse(client)
                    client.close()
                    continue
                task = asyncio.create_task(self._handle(client))
                self._connections.add(task)
                task.add_done_callback(self._remove_connection)

    def _remove_connection(self, task: asyncio.Task[None]) -> None:
        self._connections.discard(task)
        self._spliced.pop(task, None)
        if self._pending_poll and len(self._connections) == len(self._spliced):
            self._pending_poll.cancel()

    async def _handle(self, client: socket.socket) -> None:
        with client, contextlib.suppress(OSError, TimeoutError, asyncio.CancelledError):
            client.setblocking(False)
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if (seconds := await self._hold_timeout()) <= 0:
                self._refuse(client)
                return
            with contextlib.ExitStack() as slot:
                try:
                    async with asyncio.timeout(self._seconds):
                        if self._any_server:
                            await self._acquire_slot()
                            slot.callback(self._release_slot)
                        # The overload limit covers only the wait for a server, not the wait behind earlier requests.
                        async with asyncio.timeout(None if seconds == self._seconds else await self._hold_timeout()):
                            name, server = await self._connect()
                except TimeoutError:
                    self._refuse(client)
                    raise
                asyncio.get_running_loop().call_later(SLOT_SECONDS, slot.close)
                with server:
                    task = asyncio.current_task()
                    assert task is not None
                    self._spliced[task] = name
                    if self._watcher is None or self._watcher.done():
                        self._watcher = asyncio.create_task(self._close_lost())
                    await splice(client, server)

    async def _acquire_slot(self) -> None:
        """Wait until one more held request may be released, in the order of arrival."""
        min_slots = REQUESTS_PER_PROCESSOR * (os.cpu_count() or 1)
        async with self._queue:
            self._slot_freed.clear()
            while self._used_slots >= min_slots and await self._newer_requests() <= self._used_slots - min_slots:
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(WATCH_SECONDS):
                        await self._slot_freed.wait()
                self._slot_freed.clear()
            self._used_slots += 1

    def _release_slot(self) -> None:
        self._used_slots -= 1
        self._slot_freed.set()

    async def _newer_requests(self) -> int:
        """Count the requests that HAProxy has sent directly to usable servers."""
        try:
            return sum(server.sessions for server in await self._usable_servers(0.0))
        except AgentError:
            return 0

    async def _hold_timeout(self) -> float:
        """Return how long a new connection may be held. Requests do not wait for dead servers."""
        if not self._any_server:
            return self._seconds
        try:
            if await self._is_held():
                return self._seconds
            servers = [item for item in await self._servers() if item.weight > 0]
        except AgentError:
            # HAProxy is reloading or busy, but not down: it has just sent this request.
            return self._seconds
        if any(item.up for item in servers):
            return self._seconds
        return max((OVERLOAD_SECONDS - item.unchanged_seconds for item in servers if item.is_late), default=0.0)

    async def _is_held(self) -> bool:
        switches = parse_stat(await self._runtime.ask(stat_command(SWITCHOVER_BACKEND)))
        return any(item.name == self.backend and not item.up for item in switches)

    async def _servers(self) -> list[Server]:
        return real_servers(parse_stat(await self._runtime.ask(stat_command(self.backend))), self.backend)

    def _refuse(self, client: socket.socket) -> None:
        """Send a 503 to an HTTP client. Other protocols have no equivalent, so their connection is only closed."""
        if self._any_server:
            with contextlib.suppress(OSError):
                client.send(TRY_AGAIN)

    async def _connect(self) -> tuple[str, socket.socket]:
        loop = asyncio.get_running_loop()
        while True:
            chosen = random.choice(await self._wait_for_servers())
            connection = socket.socket()
            try:
                connection.setblocking(False)
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                async with asyncio.timeout(CONNECT_SECONDS):
                    await loop.sock_connect(connection, chosen.endpoint)
                return chosen.name, connection
            except (OSError, TimeoutError):
                connection.close()
                await asyncio.sleep(POLL_SECONDS)
            except BaseException:
                connection.close()
                raise

    async def _wait_for_servers(self) -> tuple[Server, ...]:
        """Wait for usable servers. All waiting connections share one poll."""
        if self._pending_poll is None or self._pending_poll.done():
            self._pending_poll = asyncio.ensure_future(self._poll())
        return await asyncio.shield(self._pending_poll)

    async def _poll(self) -> tuple[Server, ...]:
        started = time.monotonic()
        while True:
            try:
                if servers := await self._usable_servers(time.monotonic() - started):
                    return servers
            except AgentError as error:
                log.debug("%s", error)
            await asyncio.sleep(POLL_SECONDS)

    async def _usable_servers(self, waited: float) -> tuple[Server, ...]:
        """Return the servers that HAProxy could use now. There are none while the backend is held."""
        if await self._is_held():
            return ()
        servers = await self._servers()
        if self._any_server:
            return tuple(item for item in servers if item.up and item.weight > 0)
        chosen = choose(servers) if self.backend != STICKY_BACKEND else await self._writer(servers, waited)
        return (chosen,) if chosen else ()

    async def _writer(self, servers: Sequence[Server], waited: float) -> Server | None:
        """Return the writer from the stick table, or else the one that the nodes agree on."""
        entry = parse_entry(await self._runtime.ask(f"show table {STICKY_BACKEND}"), servers)
        if entry is not None:
            return choose(servers, entry)
        elected = elect(servers, await self._ask_peers(), waited)
        if elected:
            for command in entry_commands(elected):
                await self._runtime.tell(command)
        return elected

    async def _close_lost(self) -> None:
        """Close the connections to servers that went down, as HAProxy does with its own sessions."""
        while self._spliced:
            await asyncio.sleep(WATCH_SECONDS)
            with contextlib.suppress(AgentError):
                gone = (item for item in await self._servers() if item.state in ("DOWN", "MAINT"))
                # An overloaded web server will still complete its current requests.
                lost = {item.name for item in gone if not (self._any_server and item.is_late)}
                for task, name in self._spliced.items():
                    if name in lost:
                        task.cancel()


async def splice(client: socket.socket, server: socket.socket) -> None:
    """Copy data in both directions until the server closes the connection.

    The client is not waited for: an idle one may not notice for hours that the database or Redis has closed.
    """
    to_server = asyncio.create_task(_copy(client, server))
    try:
        await _copy(server, client)
    finally:
        to_server.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await to_server


async def _copy(source: socket.socket, target: socket.socket) -> None:
    loop = asyncio.get_running_loop()
    try:
        while data := await loop.sock_recv(source, CHUNK_BYTES):
            await loop.sock_sendall(target, data)
        target.shutdown(socket.SHUT_WR)
    except OSError:
        # Shut down both sockets, so that the other direction stops waiting for data.
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
