# SPDX-License-Identifier: GPL-3.0-or-later
"""What a request brings: a secret for the desk, and a body."""

from __future__ import annotations

import json
import re
from http import HTTPStatus
from typing import Any
from urllib.parse import parse_qsl

from starlette.requests import Request
from starlette.responses import Response

from trivet.console_backend import wire
from trivet.console_backend.wire import Data, Refused

API = "/api/v1"
LARGEST_BODY_BYTES = 2**17


def is_api(request: Request) -> bool:
    """Whether a program asks, with a token; else a browser, with its cookie."""
    return str(request.scope["path"]).startswith(f"{API}/")


async def ask(request: Request, question: str, /, **values: Any) -> Data:
    """Ask the desk for whoever sent a request."""
    if is_api(request):
        scheme, _, secret = request.headers.get("authorization", "").partition(" ")
        secret = secret if scheme.lower() == "bearer" else ""
    else:
        secret = cookie(request)
    return await wire.ask(request.app.state.socket, question, secret, values)


def cookie(request: Request, purpose: str = "") -> str:
    """The secret of a session, or another one that the browser keeps."""
    return request.cookies.get(_cookie(request) + purpose, "")


def with_cookie(request: Request, response: Response, secret: str, seconds: int, purpose: str = "") -> Response:
    """Have the browser keep such a secret; for 0 seconds, forget it."""
    response.set_cookie(
        _cookie(request) + purpose, secret, seconds, secure=on_grid(request), httponly=True, samesite="lax"
    )
    return response


def on_grid(request: Request) -> bool:
    """Whether this is the console behind a router, and not that of a controller."""
    return str(request.app.state.address).startswith("https:")


def _cookie(request: Request) -> str:
    """No neighbour can set one that begins with ``__Host-``. All ports of localhost share their cookies."""
    return "__Host-trivet" if on_grid(request) else f"trivet-{request.url.port}"


def number(text: str, name: str, most: int = 2**53) -> int:
    """A whole number of a query or a header.

    Raises:
        Refused: it is none, or too large.
    """
    if not re.fullmatch("[0-9]{1,16}", text) or int(text) > most:
        raise Refused(HTTPStatus.BAD_REQUEST, f"{name} takes a whole number from 0 to {most}")
    return int(text)


async def fields(request: Request) -> Data:
    """The body: a form, or for the API also an object of JSON.

    Raises:
        Refused: it is too large, or cannot be read.
    """
    body = b""
    async for chunk in request.stream():
        body += chunk
        if len(body) > LARGEST_BODY_BYTES:
            raise Refused(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, f"a request takes {LARGEST_BODY_BYTES // 1024} KiB")
    try:
        if body and is_api(request) and request.headers.get("content-type", "").startswith("application/json"):
            found = {**json.loads(body)}
            if any(isinstance(value, dict | list) for value in found.values()):
                raise ValueError("nested")
            return found
        pairs = parse_qsl(body.decode(), keep_blank_values=True, strict_parsing=True, errors="strict")
    except (ValueError, TypeError, RecursionError) as error:
        raise Refused(
            HTTPStatus.BAD_REQUEST, "the body cannot be read", "send a form, or a flat object as application/json"
        ) from error
    # A browser sends every end of a line so, whatever was typed.
    return {name: value if is_api(request) else value.replace("\r\n", "\n") for name, value in pairs}
