# SPDX-License-Identifier: GPL-3.0-or-later
"""The web server, on this machine itself. A service of the grid machine runs it with PORT ADDRESS SOCKET."""

from __future__ import annotations

import socket
import sys
from http import HTTPStatus
from pathlib import Path

import uvicorn
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from trivet.console import access, forms, pages, performance, rendering, rest
from trivet.console.guard import Guard
from trivet.console.request import is_api
from trivet.console_backend.wire import Refused, origin
from trivet.errors import InputError

MOST_CONNECTIONS = 400
ENDING_SECONDS = 2
"""A log that is followed would hold up the end for ever."""


def listening(port: int) -> socket.socket:
    """A port of this machine itself.

    Raises:
        InputError: it is taken.
    """
    try:
        listener = socket.create_server(("127.0.0.1", port))
    except OSError as error:
        raise InputError(f"port {port} cannot be used: {error.strerror}", "choose another one by --port") from error
    # Else the body of an answer waits 40 ms behind its head.
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener


def serve(listener: socket.socket, address: str, desk: Path) -> None:
    """Serve until SIGINT or SIGTERM.

    Args:
        address: of the console, as a browser has it.
        desk: its socket.
    """
    routes = [*pages.ROUTES, *performance.ROUTES, *forms.ROUTES, *access.ROUTES, *rest.ROUTES]
    routes.append(Route("/static/{name}", rendering.static))
    app = Starlette(routes=routes, exception_handlers={Refused: _refused, HTTPException: _refused})
    app.state.address, app.state.socket = address, desk
    rendering.templates()
    # No log of requests: that of a link has its secret.
    settings = uvicorn.Config(
        Guard(app, address),
        log_level="warning",
        access_log=False,
        server_header=False,
        lifespan="off",
        ws="none",
        limit_concurrency=MOST_CONNECTIONS,
        timeout_graceful_shutdown=ENDING_SECONDS,
    )
    uvicorn.Server(settings).run([listener])


async def _refused(request: Request, error: Exception) -> Response:
    refused = Refused(error.status_code, error.detail.lower()) if isinstance(error, HTTPException) else error
    assert isinstance(refused, Refused)
    unknown = refused.status == HTTPStatus.UNAUTHORIZED
    if is_api(request):
        return JSONResponse(refused.to_dict(), refused.status, {"WWW-Authenticate": "Bearer"} if unknown else None)
    if unknown:
        return await access.welcome(request, refused.status, refused if request.method == "POST" else None)
    return rendering.bare(request, "refused", refused.status, refused=refused)


if __name__ == "__main__":
    serve(listening(int(sys.argv[1])), origin(sys.argv[2]), Path(sys.argv[3]))
