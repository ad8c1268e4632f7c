# SPDX-License-Identifier: GPL-3.0-or-later
"""Pages for signing in and out, for managing users, tokens and passkeys, and for the audit log."""

from __future__ import annotations

from functools import partial
from http import HTTPStatus

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from trivet.console.rendering import listing_page, page, standalone_page
from trivet.console.request import call_backend, cookie, read_fields, redirect, with_cookie
from trivet.console_backend.wire import OPENID_PATH, Data, Refused

VERIFIER_SUFFIX, VERIFIER_SECONDS = "-verifier", 600


async def sign_in_page(request: Request, status: int = HTTPStatus.OK, refused: Refused | None = None) -> Response:
    """Render the sign-in page. A one-time link is redeemed by a button there, so link previews do not use it up."""
    code = request.query_params.get("code", "")
    return standalone_page(
        request, "sign-in", status, code=code, refused=refused, **await call_backend(request, "ways in")
    )


async def _to_provider(request: Request) -> Response:
    authorization = await call_backend(request, "provider")
    response = redirect(authorization["address"])
    return with_cookie(request, response, authorization["verifier"], VERIFIER_SECONDS, VERIFIER_SUFFIX)


async def _from_provider(request: Request) -> Response:
    parameters = {name: request.query_params.get(name, "") for name in ("code", "state")}
    session = await call_backend(
        request, "sign in by provider", verifier=cookie(request, VERIFIER_SUFFIX), **parameters
    )
    return with_cookie(request, redirect("/"), **session)


async def _sign_in(question: str, request: Request) -> Response:
    session = await call_backend(request, question, **await read_fields(request))
    return with_cookie(request, redirect("/"), **session)


async def _sign_out(request: Request) -> Response:
    await call_backend(request, "sign out")
    return with_cookie(request, redirect("/sign-in"), "", 0)


async def _people(request: Request, token: Data | None = None, refused: Refused | None = None) -> Response:
    status = refused.status if refused else HTTPStatus.OK
    return await page(request, "people", status, made=token, refused=refused, **await call_backend(request, "people"))


async def _submit_change(question: str, request: Request) -> Response:
    try:
        result = await call_backend(request, question, **await read_fields(request))
    except Refused as refused:
        return await _people(request, refused=refused)
    return await _people(request, result) if result else redirect("/people")


async def _options(question: str, request: Request) -> Response:
    try:
        return JSONResponse(await call_backend(request, question, **await read_fields(request)))
    except Refused as refused:
        return JSONResponse(refused.to_dict(), refused.status)


ROUTES = [
    Route("/sign-in", sign_in_page),
    Route("/sign-in/provider", _to_provider),
    Route(OPENID_PATH, _from_provider),
    Route("/sign-in", partial(_sign_in, "sign in"), methods=["POST"]),
    Route("/sign-in/passkey", partial(_sign_in, "sign in by passkey"), methods=["POST"]),
    Route("/sign-in/passkey/options", partial(_options, "challenge"), methods=["POST"]),
    Route("/sign-out", _sign_out, methods=["POST"]),
    Route("/people", _people),
    Route("/people", partial(_submit_change, "make token"), methods=["POST"]),
    Route("/people/passkey", partial(_submit_change, "add passkey"), methods=["POST"]),
    Route("/people/passkey/options", partial(_options, "offer passkey"), methods=["POST"]),
    Route("/people/revoke", partial(_submit_change, "revoke"), methods=["POST"]),
    Route("/audit", partial(listing_page, "audit")),
]
