# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a request's credentials and body, and forward calls to the backend."""

from __future__ import annotations

import json
import re
from http import HTTPStatus
from typing import Any
from urllib.parse import parse_qsl

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from trivet.console_backend import wire
from trivet.console_backend.wire import Data, Refused

API = "/api/v1"
MAX_BODY_BYTES = 2**17


def is_api(request: Request) -> bool:
    """Return whether a request is for the REST API, which uses a token instead of a cookie."""
    return str(request.scope["path"]).startswith(f"{API}/")


async def call_backend(request: Request, question: str, /, **values: Any) -> Data:
    """Call the backend with the request's token or session secret."""
    if is_api(request):
        scheme, _, secret = request.headers.get("authorization", "").partition(" ")
        secret = secret if scheme.lower() == "bearer" else ""
    else:
        secret = cookie(request)
    return await wire.call(request.app.state.socket, question, secret, values)


def cookie(request: Request, purpose: str = "") -> str:
    """Return a cookie's value. ``purpose`` is a suffix of the cookie's name; empty for the session cookie."""
    return request.cookies.get(_cookie_name(request) + purpose, "")


def with_cookie(request: Request, response: Response, secret: str, seconds: int, purpose: str = "") -> Response:
    """Set a cookie with a secret on the response. A lifetime of 0 seconds deletes it."""
    response.set_cookie(
        _cookie_name(request) + purpose, secret, seconds, secure=on_grid(request), httponly=True, samesite="lax"
    )
    return response


def redirect(url: str) -> Response:
    return RedirectResponse(url, HTTPStatus.SEE_OTHER)


def on_grid(request: Request) -> bool:
    """Return whether the console runs behind a grid machine's router, rather than on a controller."""
    return str(request.app.state.address).startswith("https:")


def _cookie_name(request: Request) -> str:
    """Return the name of the session cookie.

    On a grid machine, the ``__Host-`` prefix stops other subdomains from setting the cookie. On localhost, the name
    includes the port, because browsers share cookies across ports.
    """
    return "__Host-trivet" if on_grid(request) else f"trivet-{request.url.port}"


def parse_number(text: str, name: str, maximum: int = 2**53) -> int:
    """Parse a non-negative integer from a query or header, or raise ``Refused``."""
    if not re.fullmatch("[0-9]{1,16}", text) or int(text) > maximum:
        raise Refused(HTTPStatus.BAD_REQUEST, f"{name} must be an integer from 0 to {maximum}")
    return int(text)


async def read_fields(request: Request) -> Data:
    """Parse the body as a form or, for the API, as a flat JSON object. Raise ``Refused`` if too large or invalid."""
    body = b""
    async for chunk in request.stream():
        body += chunk
        if len(body) > MAX_BODY_BYTES:
            raise Refused(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, f"the request body exceeds {MAX_BODY_BYTES // 1024} KiB")
    try:
        if body and is_api(request) and request.headers.get("content-type", "").startswith("application/json"):
            data = {**json.loads(body)}
            if any(isinstance(value, dict | list) for value in data.values()):
                raise ValueError("the JSON object has a nested value")
            return data
        pairs = parse_qsl(body.decode(), keep_blank_values=True, strict_parsing=True, errors="strict")
    except (ValueError, TypeError, RecursionError) as error:
        raise Refused(
            HTTPStatus.BAD_REQUEST, "the request body is not valid", "send a form, or a flat object as application/json"
        ) from error
    # Browsers submit every line break as CRLF.
    return {name: value if is_api(request) else value.replace("\r\n", "\n") for name, value in pairs}
