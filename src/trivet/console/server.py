# SPDX-License-Identifier: GPL-3.0-or-later
"""The console's web server, which listens on loopback.

On a grid machine, systemd runs this module with three arguments: the port, the console's URL and the backend's socket.
"""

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

from trivet.console import access, pages, rendering, rest
from trivet.console.guard import Guard
from trivet.console.request import is_api
from trivet.console_backend.wire import Refused, origin
from trivet.errors import InputError

MAX_CONNECTIONS = 400
SHUTDOWN_SECONDS = 2
"""Shutdown timeout. An open log stream would otherwise block the shutdown forever."""


def listening(port: int) -> socket.socket:
    """Listen on a loopback port, or raise ``InputError`` if it is unavailable."""
    try:
        listener = socket.create_server(("127.0.0.1", port))
    except OSError as error:
        raise InputError(f"cannot listen on port {port}: {error.strerror}", "choose another with --port") from error
    # Without TCP_NODELAY, a response's body is sent 40 ms after its headers.
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener


def serve(listener: socket.socket, address: str, backend_socket: Path) -> None:
    """Serve the console at the URL ``address`` until SIGINT or SIGTERM."""
    routes = [*pages.ROUTES, *access.ROUTES, *rest.ROUTES, Route("/static/{name}", rendering.static)]
    app = Starlette(routes=routes, exception_handlers={Refused: _error_response, HTTPException: _error_response})
    app.state.address, app.state.socket = address, backend_socket
    rendering.templates()
    # The access log is disabled, because sign-in links contain a secret.
    settings = uvicorn.Config(
        Guard(app, address),
        log_level="warning",
        access_log=False,
        server_header=False,
        lifespan="off",
        ws="none",
        limit_concurrency=MAX_CONNECTIONS,
        timeout_graceful_shutdown=SHUTDOWN_SECONDS,
    )
    uvicorn.Server(settings).run([listener])


async def _error_response(request: Request, error: Exception) -> Response:
    refused = Refused(error.status_code, error.detail.lower()) if isinstance(error, HTTPException) else error
    assert isinstance(refused, Refused)
    is_unauthorized = refused.status == HTTPStatus.UNAUTHORIZED
    if is_api(request):
        return JSONResponse(
            refused.to_dict(), refused.status, {"WWW-Authenticate": "Bearer"} if is_unauthorized else None
        )
    if is_unauthorized:
        return await access.sign_in_page(request, refused.status, refused if request.method == "POST" else None)
    return rendering.standalone_page(request, "refused", refused.status, refused=refused)


if __name__ == "__main__":
    serve(listening(int(sys.argv[1])), origin(sys.argv[2]), Path(sys.argv[3]))
