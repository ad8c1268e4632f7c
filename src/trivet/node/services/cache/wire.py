# SPDX-License-Identifier: GPL-3.0-or-later
"""A minimal asyncio HTTP client and server for the relays, with one request per connection."""

from __future__ import annotations

import asyncio
import contextlib
import json
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from trivet.node.health.http import MAX_RESPONSE_BYTES, OK, format_request, parse, parse_headers

MAX_REQUEST_BYTES = 64 * 1024
TIMEOUT_SECONDS = 2.0
FAILURES = (OSError, EOFError, ValueError, KeyError, TypeError)
"""The errors that a request raises after a timeout or a malformed response."""

Handler = Callable[[str, Mapping[str, str]], Awaitable[Mapping[str, Any]]]
"""A request handler. It receives the method and the headers, with lower-case names."""


async def request(
    address: str,
    port: int,
    method: str,
    headers: Mapping[str, str],
    *,
    target: str = "/",
    seconds: float = TIMEOUT_SECONDS,
) -> bytes:
    """Send a request and return the body of a 200 response. Raises one of :data:`FAILURES` otherwise."""
    async with asyncio.timeout(seconds):
        reader, writer = await asyncio.open_connection(address, port)
        with contextlib.closing(writer):
            writer.write(format_request(method, target, {"Host": address, **headers}))
            received = bytearray()
            while len(received) <= 2 * MAX_RESPONSE_BYTES and (chunk := await reader.read(MAX_RESPONSE_BYTES)):
                received += chunk
    response = parse(bytes(received))
    if response.status != OK:
        raise ValueError(f"{address}:{port} returned {response.status}")
    return response.body


async def listen(address: str, port: int, handler: Handler) -> asyncio.Server:
    """Start a server that responds with JSON, and with status 400 to malformed requests."""

    async def handle_connection(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError):
            try:
                head = await asyncio.wait_for(reader.readuntil(b"\r\n\r\n"), 5 * TIMEOUT_SECONDS)
                status, payload = "200 OK", await handler(head.partition(b" ")[0].decode(), parse_headers(head))
            except (asyncio.LimitOverrunError, ValueError, KeyError) as error:
                status, payload = "400 Bad Request", {"error": repr(error)}
            body = json.dumps(payload)
            writer.write(
                f"HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
            )

    return await asyncio.start_server(handle_connection, address, port, limit=MAX_REQUEST_BYTES)
