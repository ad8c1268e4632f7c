# SPDX-License-Identifier: GPL-3.0-or-later
"""Pages for signing in and out, people, tokens, passkeys and the audit log."""

from __future__ import annotations

from functools import partial
from http import HTTPStatus

from starlette.requests import Request
from starlette.responses import JSONResponse, RedirectResponse, Response
from starlette.routing import Route

from trivet.console.rendering import bare, page
from trivet.console.request import ask, cookie, fields, with_cookie
from trivet.console_backend.wire import OPENID_PATH, Data, Refused

VERIFIER, VERIFIER_SECONDS = "-verifier", 600


async def welcome(request: Request, status: int = HTTPStatus.OK, refused: Refused | None = None) -> Response:
    """Render the sign-in page. A link is consumed only by its button, so link previews do not use it up."""
    code = request.query_params.get("code", "")
    return bare(request, "sign-in", status, code=code, refused=refused, **await ask(request, "ways in"))


async def _to_provider(request: Request) -> Response:
    authorization = await ask(request, "provider")
    redirect = RedirectResponse(authorization["address"], HTTPStatus.SEE_OTHER)
    return with_cookie(request, redirect, authorization["verifier"], VERIFIER_SECONDS, VERIFIER)


async def _from_provider(request: Request) -> Response:
    parameters = {name: request.query_params.get(name, "") for name in ("code", "state")}
    session = await ask(request, "sign in by provider", verifier=cookie(request, VERIFIER), **parameters)
    return with_cookie(request, RedirectResponse("/", HTTPStatus.SEE_OTHER), **session)


async def _sign_in(question: str, request: Request) -> Response:
    session = await ask(request, question, **await fields(request))
    return with_cookie(request, RedirectResponse("/", HTTPStatus.SEE_OTHER), **session)


async def _sign_out(request: Request) -> Response:
    await ask(request, "sign out")
    return with_cookie(request, RedirectResponse("/sign-in", HTTPStatus.SEE_OTHER), "", 0)


async def _people(request: Request, made: Data | None = None, refused: Refused | None = None) -> Response:
    status = refused.status if refused else HTTPStatus.OK
    return await page(request, "people", status, made=made, refused=refused, **await ask(request, "people"))


async def _changed(question: str, request: Request) -> Response:
    try:
        result = await ask(request, question, **await fields(request))
    except Refused as refused:
        return await _people(request, refused=refused)
    return await _people(request, result) if result else RedirectResponse("/people", HTTPStatus.SEE_OTHER)


async def _options(question: str, request: Request) -> Response:
    try:
        return JSONResponse(await ask(request, question, **await fields(request)))
    except Refused as refused:
        return JSONResponse(refused.to_dict(), refused.status)


async def _audit(request: Request) -> Response:
    return await page(request, "audit", **await ask(request, "audit"))


ROUTES = [
    Route("/sign-in", welcome),
    Route("/sign-in/provider", _to_provider),
    Route(OPENID_PATH, _from_provider),
    Route("/sign-in", partial(_sign_in, "sign in"), methods=["POST"]),
    Route("/sign-in/passkey", partial(_sign_in, "sign in by passkey"), methods=["POST"]),
    Route("/sign-in/passkey/options", partial(_options, "challenge"), methods=["POST"]),
    Route("/sign-out", _sign_out, methods=["POST"]),
    Route("/people", _people),
    Route("/people", partial(_changed, "make token"), methods=["POST"]),
    Route("/people/passkey", partial(_changed, "add passkey"), methods=["POST"]),
    Route("/people/passkey/options", partial(_options, "offer passkey"), methods=["POST"]),
    Route("/people/revoke", partial(_changed, "revoke"), methods=["POST"]),
    Route("/audit", _audit),
]
