# SPDX-License-Identifier: GPL-3.0-or-later
"""Serve an activity's log file as a download, or follow it as server-sent events."""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import AsyncIterator
from contextlib import suppress

from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from trivet.console.request import call_backend, parse_number
from trivet.console_backend.wire import Data, Refused

POLL_SECONDS = 0.4
KEEP_ALIVE_SECONDS = 15.0
"""The interval between keep-alive comments, which stop the grid machine's router from closing an idle stream."""


async def _read_chunk(request: Request, offset: int) -> Data:
    return await call_backend(request, "log", id=request.path_params["id"], offset=offset)


async def download(request: Request) -> Response:
    """Send an activity's log, as written so far, as plain text."""

    async def text(chunk: Data) -> AsyncIterator[str]:
        while chunk["lines"]:
            yield "\n".join(chunk["lines"]) + "\n"
            chunk = await _read_chunk(request, chunk["next"])

    return StreamingResponse(text(await _read_chunk(request, 0)), media_type="text/plain")


async def follow(request: Request) -> Response:
    """Stream an activity's log as server-sent ``lines`` events, then ``end``. An event's ID is the next offset."""
    offset = parse_number(request.headers.get("last-event-id") or request.query_params.get("offset", "0"), "offset")

    async def events(chunk: Data) -> AsyncIterator[str]:
        next_keep_alive = 0.0
        # On a backend error, close without an `end` event: the client reconnects and then receives the error.
        with suppress(Refused):
            while True:
                if chunk["lines"]:
                    yield f"event: lines\nid: {chunk['next']}\ndata: {json.dumps(chunk['lines'])}\n\n"
                if not chunk["more"]:
                    yield "event: end\ndata: {}\n\n"
                    return
                if time.monotonic() > next_keep_alive:
                    next_keep_alive = time.monotonic() + KEEP_ALIVE_SECONDS
                    yield ": alive\n\n"
                await asyncio.sleep(POLL_SECONDS / 4 if chunk["lines"] else POLL_SECONDS)
                chunk = await _read_chunk(request, chunk["next"])

    return StreamingResponse(
        events(await _read_chunk(request, offset)), media_type="text/event-stream", headers={"X-Accel-Buffering": "no"}
    )
