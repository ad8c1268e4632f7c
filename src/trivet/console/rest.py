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
from trivet.console.openapi import LONGEST_WAIT_SECONDS, Reading, document
from trivet.console.request import API, ask, fields, number
from trivet.console_backend.wire import Data, Refused


async def _passed(question: str, request: Request) -> Response:
    return JSONResponse(await ask(request, question, **request.path_params))


async def _activities(request: Request) -> Response:
    return JSONResponse(await ask(request, "activities", environment=request.query_params.get("environment", "")))


async def _metrics(request: Request) -> Response:
    query = {"since": request.query_params.get("since", "1h"), "route": request.query_params.get("route", "")}
    return JSONResponse(await ask(request, "metrics", **request.path_params, **query))


def _deadline(request: Request) -> float:
    return time.monotonic() + number(request.query_params.get("wait", "0"), "wait", LONGEST_WAIT_SECONDS)


async def _waited(request: Request, activity: Data, deadline: float) -> Data:
    while activity["state"] == "running" and time.monotonic() < deadline and not await request.is_disconnected():
        await asyncio.sleep(logs.POLL_SECONDS)
        try:
            activity = await ask(request, "activity", id=activity["id"])
        except Refused as refused:
            if refused.status != HTTPStatus.SERVICE_UNAVAILABLE:
                raise
    return activity


async def _activity(request: Request) -> Response:
    return JSONResponse(
        await _waited(request, await ask(request, "activity", **request.path_params), _deadline(request))
    )


async def _begin(request: Request) -> Response:
    deadline, once = _deadline(request), request.headers.get("idempotency-key", "")
    activity = await ask(request, "begin", values=await fields(request), once=once, **request.path_params)
    return JSONResponse(
        await _waited(request, activity, deadline),
        HTTPStatus.ACCEPTED,
        {"Location": f"{API}/activities/{activity['id']}"},
    )


async def _openapi(request: Request) -> Response:
    return JSONResponse(document(READINGS))


READINGS: dict[Reading, Callable[[Request], Awaitable[Response]]] = {
    Reading("/token", "Show the token's owner, roles and expiry"): partial(_passed, "who"),
    Reading("/audit", "List audit log entries"): partial(_passed, "audit"),
    Reading("/environments", "List clusters and branch environments"): partial(_passed, "environments"),
    Reading(
        "/environments/{environment:path}", "Show an environment's status, backups, variables and actions"
    ): partial(_passed, "environment"),
    Reading(
        "/metrics/{environment}", "Show a cluster's charts, routes, statements and errors", ("since", "route")
    ): _metrics,
    Reading("/activities", "List recent activities", ("environment",)): _activities,
    Reading("/activities/{id}", "Show an activity", ("wait",), schema="Activity"): _activity,
    Reading("/activities/{id}/log", "Download an activity's log", media="text/plain"): logs.whole,
    Reading(
        "/activities/{id}/events", "Follow an activity's log until it ends", ("offset",), "text/event-stream"
    ): logs.followed,
}
ROUTES = [
    *(Route(f"{API}{reading.path}", answer) for reading, answer in READINGS.items()),
    Route(f"{API}/environments/{{environment:path}}/{{verb}}", _begin, methods=["POST"]),
    Route(f"{API}/openapi.json", _openapi),
]
