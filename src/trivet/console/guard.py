# SPDX-License-Identifier: GPL-3.0-or-later
"""What every request passes: branch environments run anybody's code below the same domain, and get the cookie sent."""

from __future__ import annotations

from http import HTTPStatus

from starlette.datastructures import Headers, MutableHeaders
from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from trivet.console.request import API
from trivet.console_backend.wire import Refused, origin

HEADERS = {
    "Content-Security-Policy": "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    # With no-referrer, a browser would send its own forms without their origin.
    "Referrer-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
}


class Guard:
    """Takes requests for the console's own host, and posts of its own pages."""

    def __init__(self, app: ASGIApp, address: str) -> None:
        self._app = app
        self._address = address

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request."""

        async def sent(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                for name, value in HEADERS.items():
                    headers.setdefault(name, value)
            await send(message)

        refused = self._refusal(scope)
        await (JSONResponse(refused.to_dict(), refused.status) if refused else self._app)(scope, receive, sent)

    def _refusal(self, scope: Scope) -> Refused | None:
        headers, there = Headers(scope=scope), f"open {self._address}"
        if origin(headers.get("host", "")) != self._address.partition("//")[2]:
            return Refused(HTTPStatus.MISDIRECTED_REQUEST, "this is not the host of the console", there)
        # The API takes no cookie, so no page can speak for somebody there.
        if scope["method"] in ("GET", "HEAD") or scope["path"].startswith(f"{API}/"):
            return None
        if headers.get("origin") != self._address or headers.get("sec-fetch-site", "same-origin") != "same-origin":
            return Refused(HTTPStatus.FORBIDDEN, "this was not sent by a page of the console", there)
        return None
