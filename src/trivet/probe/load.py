# SPDX-License-Identifier: GPL-3.0-or-later
"""Virtual clients, and the choice of the client and connection for each request."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable

from trivet.probe.failures import FailureKind, RequestFailed
from trivet.probe.http import Connection, Endpoint, Response
from trivet.probe.workload import Exchange, Journey, Session


class VirtualClient:
    """One client of one gateway address, with a session and at most one connection."""

    def __init__(self, endpoint: Endpoint, session: Session, keep_alive: bool, connect_timeout: float) -> None:
        self.session = session
        self.node: str | None = None
        """The node that served, or started to serve, the last response."""
        self._endpoint = endpoint
        self._keep_alive = keep_alive
        self._connect_timeout = connect_timeout
        self._connection: Connection | None = None

    async def perform(self, exchange: Exchange, deadline: float) -> None:
        """Send one request without retrying, and check its response. `deadline` is in event loop time.

        Raises:
            RequestFailed: the response is wrong, missing or late.
        """
        self.node = None
        try:
            response = await self._send(exchange, deadline)
            self.session.store_cookies(response)
            exchange.accept(response)
        except BaseException:
            exchange.failed()
            raise

    async def _send(self, exchange: Exchange, deadline: float) -> Response:
        if deadline <= asyncio.get_running_loop().time():
            raise RequestFailed(FailureKind.TIMEOUT, "timed out before it was sent: too many requests in flight")
        connection = await self._ensure_connection(deadline)
        headers = dict(exchange.headers)
        if self.session.cookies:
            headers["Cookie"] = "; ".join(f"{name}={value}" for name, value in self.session.cookies.items())
        request = self._endpoint.request(
            exchange.method, exchange.target, headers, exchange.body, keep_alive=self._keep_alive
        )
        try:
            async with asyncio.timeout_at(deadline):
                response = await connection.exchange(request)
        except TimeoutError:
            raise RequestFailed(FailureKind.TIMEOUT, "timed out waiting for a complete response") from None
        finally:
            self.node = connection.node
        if not self._keep_alive:
            connection.close()
        return response

    async def _ensure_connection(self, deadline: float) -> Connection:
        if self._connection is not None and self._connection.usable:
            # Yield twice: once to poll the socket, and once to run its callbacks. This detects an idle
            # connection that the server has closed before anything is sent on it.
            await asyncio.sleep(0)
            await asyncio.sleep(0)
        if self._connection is None or not self._connection.usable:
            remaining = deadline - asyncio.get_running_loop().time()
            self._connection = await Connection.open(self._endpoint, min(self._connect_timeout, remaining))
        return self._connection

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()


class ClientPool:
    """The clients of one gateway address and one connection mode (keep-alive or not).

    Clients are used round-robin, so each connection idles between requests like a browser's. If all are busy, a
    temporary client is added, so the load never waits for the application.
    """

    def __init__(
        self,
        endpoint: Endpoint,
        keep_alive: bool,
        size: int,
        connect_timeout: float,
        new_session: Callable[[], Session],
        journey: Journey | None,
    ) -> None:
        self.endpoint = endpoint
        self._keep_alive = keep_alive
        self._connect_timeout = connect_timeout
        self._new_session = new_session
        self._journey = journey
        self._permanent = tuple(self._new_client() for _ in range(size))
        self._idle = deque(self._permanent)
        self._goals_due = 0

    def assign(self, operation: str) -> tuple[VirtualClient, str]:
        """Return a client and the operation that it should perform.

        A journey's goal needs a ready client. If there is none, the most advanced client takes a step instead, and the
        goal takes a later slot.
        """
        journey = self._journey
        if journey is None or operation not in (journey.step, journey.goal):
            return self._take(), operation
        if operation == journey.goal:
            self._goals_due += 1
        if self._goals_due:
            client = self._take_first(lambda session: session.ready)
            if client is not None:
                self._goals_due -= 1
                return client, journey.goal
            max_steps = max((idle.session.steps for idle in self._idle), default=0)
            if (client := self._take_first(lambda session: session.steps == max_steps)) is not None:
                return client, journey.step
        return self._take(), journey.step

    def release(self, client: VirtualClient) -> None:
        """Return a client to the pool after its request, or close it if it is a surplus temporary one."""
        if client in self._permanent or len(self._idle) < len(self._permanent):
            self._idle.append(client)
        else:
            client.close()

    def close(self) -> None:
        """Close all connections. Those of temporary clients close when their request ends."""
        for client in {*self._permanent, *self._idle}:
            client.close()

    def _take(self) -> VirtualClient:
        return self._idle.popleft() if self._idle else self._new_client()

    def _new_client(self) -> VirtualClient:
        return VirtualClient(self.endpoint, self._new_session(), self._keep_alive, self._connect_timeout)

    def _take_first(self, predicate: Callable[[Session], bool]) -> VirtualClient | None:
        for client in self._idle:
            if predicate(client.session):
                self._idle.remove(client)
                return client
        return None
