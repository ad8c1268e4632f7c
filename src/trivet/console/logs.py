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

from trivet.console.request import ask, number
from trivet.console_backend.wire import Data, Refused

POLL_SECONDS = 0.4
LIFE_SECONDS = 15.0
"""Keep-alive interval, because the router closes idle connections."""


async def _piece(request: Request, offset: int) -> Data:
    return await ask(request, "log", id=request.path_params["id"], offset=offset)


async def whole(request: Request) -> Response:
    """Stream the log as written so far."""

    async def text(piece: Data) -> AsyncIterator[str]:
        while piece["lines"]:
            yield "\n".join(piece["lines"]) + "\n"
            piece = await _piece(request, piece["next"])

    return StreamingResponse(text(await _piece(request, 0)), media_type="text/plain")


async def followed(request: Request) -> Response:
    """Stream ``lines`` events, each with the next offset as its ID, and a final ``end`` event."""
    offset = number(request.headers.get("last-event-id") or request.query_params.get("offset", "0"), "offset")

    async def events(piece: Data) -> AsyncIterator[str]:
        next_keep_alive = 0.0
        # Without an `end` event the client reconnects, and then receives the error.
        with suppress(Refused):
            while True:
                if piece["lines"]:
                    yield f"event: lines\nid: {piece['next']}\ndata: {json.dumps(piece['lines'])}\n\n"
                if not piece["more"]:
                    yield "event: end\ndata: {}\n\n"
                    return
                if time.monotonic() > next_keep_alive:
                    next_keep_alive = time.monotonic() + LIFE_SECONDS
                    yield ": alive\n\n"
                await asyncio.sleep(POLL_SECONDS / 4 if piece["lines"] else POLL_SECONDS)
                piece = await _piece(request, piece["next"])

    return StreamingResponse(
        events(await _piece(request, offset)), media_type="text/event-stream", headers={"X-Accel-Buffering": "no"}
    )
