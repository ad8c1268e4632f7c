# SPDX-License-Identifier: GPL-3.0-or-later
"""As much HTTP as a relay needs in its event loop: one request for each connection."""

from __future__ import annotations

import asyncio
import contextlib
import json
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from trivet.node.health.http import LARGEST_ANSWER, OK, fields_of, message, parse

LARGEST_REQUEST = 64 * 1024
SECONDS = 2.0
FAILURES = (OSError, EOFError, ValueError, KeyError, TypeError)
"""Of a question: no answer in time, or one that makes no sense."""

Replies = Callable[[str, Mapping[str, str]], Awaitable[Mapping[str, Any]]]
"""Takes a method and headers by their names in lower case."""


async def ask(
    address: str, port: int, method: str, headers: Mapping[str, str], *, target: str = "/", seconds: float = SECONDS
) -> bytes:
    """The body of an answer with status 200. Raises one of :data:`FAILURES`."""
    async with asyncio.timeout(seconds):
        reader, writer = await asyncio.open_connection(address, port)
        with contextlib.closing(writer):
            writer.write(message(method, target, {"Host": address, **headers}))
            received = bytearray()
            while len(received) <= 2 * LARGEST_ANSWER and (chunk := await reader.read(LARGEST_ANSWER)):
                received += chunk
    answer = parse(bytes(received))
    if answer.status != OK:
        raise ValueError(f"{address}:{port} answers {answer.status}")
    return answer.body


async def listen(address: str, port: int, replies: Replies) -> asyncio.Server:
    """Answer requests by JSON; those that make no sense by status 400."""

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError):
            try:
                head = await asyncio.wait_for(reader.readuntil(b"\r\n\r\n"), 5 * SECONDS)
                status, said = "200 OK", await replies(head.partition(b" ")[0].decode(), fields_of(head))
            except (asyncio.LimitOverrunError, ValueError, KeyError) as problem:
                status, said = "400 Bad Request", {"error": repr(problem)}
            body = json.dumps(said)
            writer.write(
                f"HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
            )

    return await asyncio.start_server(answer, address, port, limit=LARGEST_REQUEST)
