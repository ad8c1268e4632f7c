# SPDX-License-Identifier: GPL-3.0-or-later
"""Host and origin checks for every request.

Branch environments run untrusted code under the console's domain, so a browser attaches the console's cookie to
requests that their pages send to the console.
"""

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
    # With no-referrer, browsers would omit the origin from the console's own forms.
    "Referrer-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
}


class Guard:
    """Middleware that rejects requests for another host name, and form posts that do not come from a console page."""

    def __init__(self, app: ASGIApp, address: str) -> None:
        self._app = app
        self._address = address

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:

        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                for name, value in HEADERS.items():
                    headers.setdefault(name, value)
            await send(message)

        refused = self._check(scope)
        await (JSONResponse(refused.to_dict(), refused.status) if refused else self._app)(
            scope, receive, send_with_headers
        )

    def _check(self, scope: Scope) -> Refused | None:
        headers, hint = Headers(scope=scope), f"open {self._address}"
        if origin(headers.get("host", "")) != self._address.partition("//")[2]:
            return Refused(HTTPStatus.MISDIRECTED_REQUEST, "the Host header does not match the console's address", hint)
        # The API ignores cookies, so it is not exposed to cross-site request forgery.
        if scope["method"] in ("GET", "HEAD") or scope["path"].startswith(f"{API}/"):
            return None
        if headers.get("origin") != self._address or headers.get("sec-fetch-site", "same-origin") != "same-origin":
            return Refused(HTTPStatus.FORBIDDEN, "the request did not come from a console page", hint)
        return None
