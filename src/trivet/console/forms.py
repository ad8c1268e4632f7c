# SPDX-License-Identifier: GPL-3.0-or-later
"""Pages that start an action: show its form, then its plan, then redirect to the activity that runs it."""

from __future__ import annotations

import secrets
from http import HTTPStatus

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import Route

from trivet.console.rendering import page
from trivet.console.request import call_backend, read_fields
from trivet.console_backend.wire import Data, Refused
from trivet.model.action_table import FORMS


async def _form(request: Request, values: Data | None = None, refused: Refused | None = None) -> Response:
    environment = await call_backend(request, "environment", environment=request.path_params["environment"])
    if (slug := request.path_params["verb"]) not in environment["verbs"]:
        raise refused or Refused(
            HTTPStatus.FORBIDDEN,
            f"this action is not currently available to the {environment['role']} role on {environment['branch']}",
        )
    plan = refused.plan if refused else None
    if refused and refused.status == HTTPStatus.PRECONDITION_REQUIRED:
        refused = None
    return await page(
        request,
        "form",
        refused.status if refused else HTTPStatus.OK,
        place=environment,
        form=FORMS[environment["verbs"][slug]],
        values=values or {},
        plan=plan,
        refused=refused,
        once=secrets.token_urlsafe(),
    )


async def _submit(request: Request) -> Response:
    values = await read_fields(request)
    once = values.pop("once", "")
    try:
        activity = await call_backend(request, "begin", values=values, once=once, **request.path_params)
    except Refused as refused:
        return await _form(request, values, refused)
    return RedirectResponse(f"/activities/{activity['id']}", HTTPStatus.SEE_OTHER)


ROUTES = [
    Route("/environments/{environment}/{verb}", _form),
    Route("/environments/{environment}/{verb}", _submit, methods=["POST"]),
]
