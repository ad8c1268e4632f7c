# SPDX-License-Identifier: GPL-3.0-or-later
"""The REST API, which returns the backend's responses as JSON to callers with a token."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from functools import partial
from http import HTTPStatus

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from trivet.console import logs
from trivet.console.openapi import MAX_WAIT_SECONDS, GetEndpoint, document
from trivet.console.request import API, call_backend, parse_number, read_fields
from trivet.console_backend.wire import Data, Refused


async def _forward(question: str, request: Request, **defaults: str) -> Response:
    """Call the backend with the path parameters, and with the query parameters that ``defaults`` names."""
    query = {name: request.query_params.get(name, default) for name, default in defaults.items()}
    return JSONResponse(await call_backend(request, question, **request.path_params, **query))


def _deadline(request: Request) -> float:
    return time.monotonic() + parse_number(request.query_params.get("wait", "0"), "wait", MAX_WAIT_SECONDS)


async def _wait_for_activity(request: Request, activity: Data, deadline: float) -> Data:
    while activity["state"] == "running" and time.monotonic() < deadline and not await request.is_disconnected():
        await asyncio.sleep(logs.POLL_SECONDS)
        try:
            activity = await call_backend(request, "activity", id=activity["id"])
        except Refused as refused:
            if refused.status != HTTPStatus.SERVICE_UNAVAILABLE:
                raise
    return activity


async def _activity(request: Request) -> Response:
    activity = await call_backend(request, "activity", **request.path_params)
    return JSONResponse(await _wait_for_activity(request, activity, _deadline(request)))


async def _start_action(request: Request) -> Response:
    deadline, once = _deadline(request), request.headers.get("idempotency-key", "")
    activity = await call_backend(request, "begin", values=await read_fields(request), once=once, **request.path_params)
    return JSONResponse(
        await _wait_for_activity(request, activity, deadline),
        HTTPStatus.ACCEPTED,
        {"Location": f"{API}/activities/{activity['id']}"},
    )


async def _openapi(request: Request) -> Response:
    return JSONResponse(document(GET_ENDPOINTS))


GET_ENDPOINTS: dict[GetEndpoint, Callable[[Request], Awaitable[Response]]] = {
    GetEndpoint("/token", "Show the token's owner, roles and expiry"): partial(_forward, "who"),
    GetEndpoint("/audit", "List audit log entries"): partial(_forward, "audit"),
    GetEndpoint("/environments", "List clusters and branch environments"): partial(_forward, "environments"),
    GetEndpoint(
        "/environments/{environment:path}", "Show an environment's status, backups, variables and actions"
    ): partial(_forward, "environment"),
    GetEndpoint(
        "/metrics/{environment}", "Show a cluster's charts, routes, statements and errors", ("since", "route")
    ): partial(_forward, "metrics", since="1h", route=""),
    GetEndpoint("/guard/{environment}", "List a cluster's guard rules, with their counters"): partial(
        _forward, "guard rules"
    ),
    GetEndpoint(
        "/guard/{environment}/top", "Show who sends a cluster the most requests, and what was refused", ("since",)
    ): partial(_forward, "guard top", since="1h"),
    GetEndpoint("/activities", "List recent activities", ("environment",)): partial(
        _forward, "activities", environment=""
    ),
    GetEndpoint("/activities/{id}", "Show an activity", ("wait",), schema="Activity"): _activity,
    GetEndpoint("/activities/{id}/log", "Download an activity's log", media="text/plain"): logs.download,
    GetEndpoint(
        "/activities/{id}/events", "Follow an activity's log until it ends", ("offset",), "text/event-stream"
    ): logs.follow,
}
ROUTES = [
    *(Route(f"{API}{reading.path}", answer) for reading, answer in GET_ENDPOINTS.items()),
    Route(f"{API}/environments/{{environment:path}}/{{verb}}", _start_action, methods=["POST"]),
    Route(f"{API}/openapi.json", _openapi),
]
