# SPDX-License-Identifier: GPL-3.0-or-later
"""Pages for environments and activities."""

from __future__ import annotations

import re
import time
from functools import partial
from http import HTTPStatus

from markupsafe import Markup
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response
from starlette.routing import Route

from trivet.changes.report.change import read_change
from trivet.changes.report.page import render, render_chart
from trivet.console import logs
from trivet.console.rendering import page
from trivet.console.request import call_backend
from trivet.console_backend.wire import TAIL, Data, Refused

REPORT_POLICY = "sandbox; default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"


async def chosen_cluster(request: Request) -> Data:
    """Return template values: ``clusters`` (all) and ``place`` (the one in the query string, by default production)."""
    clusters = [item for item in (await call_backend(request, "environments"))["environments"] if item["cluster"]]
    clusters.sort(key=lambda item: item["branch"] != "production")
    chosen = request.query_params.get("environment") or clusters[0]["id"]
    environment = await call_backend(request, "environment", environment=chosen)
    if not environment["cluster"]:
        raise Refused(HTTPStatus.NOT_FOUND, f"{environment['branch']} is not a cluster")
    return {"clusters": clusters, "place": environment}


async def _cluster_page(name: str, request: Request) -> Response:
    chosen, question = await chosen_cluster(request), {"changes": "activities", "health": "glance"}.get(name)
    values = await call_backend(request, question, environment=chosen["place"]["id"]) if question else {}
    return await page(request, name, **chosen, **values)


async def _environments(request: Request) -> Response:
    return await page(request, "environments", **await call_backend(request, "environments"))


async def _environment(request: Request) -> Response:
    environment = await call_backend(request, "environment", **request.path_params)
    return await page(
        request, "environment", place=environment, **await call_backend(request, "activities", **request.path_params)
    )


async def _activities(request: Request) -> Response:
    return await page(request, "activities")


async def _activity(request: Request) -> Response:
    activity = await call_backend(request, "activity", **request.path_params)
    journal = await call_backend(request, "journal", **request.path_params)
    change = read_change(journal["lines"])
    chart = Markup(render_chart(change, time.time() if journal["running"] else None)) if change.attempts else ""
    # An htmx refresh omits the log, which the browser updates from a separate event stream.
    log = (
        None
        if "hx-request" in request.headers
        else await call_backend(request, "log", offset=TAIL, **request.path_params)
    )
    environment_exists = any(
        item["id"] == activity["environment"] for item in (await call_backend(request, "environments"))["environments"]
    )
    request_id = (
        await _profiled_request_id(request) if (activity["kind"], activity["state"]) == ("profile", "done") else ""
    )
    return await page(
        request, "activity", activity=activity, chart=chart, log=log, there=environment_exists, profiled=request_id
    )


async def _profiled_request_id(request: Request) -> str:
    """Return the ID of the request that ``trivet debug profile`` sent, read from the end of the activity's log."""
    lines = (await call_backend(request, "log", offset=TAIL, **request.path_params))["lines"]
    return "".join(re.findall(r"trivet debug trace \S+ ([0-9a-f]{32})\b", "\n".join(lines))[-1:])


async def _report(request: Request) -> Response:
    if not (lines := (await call_backend(request, "journal", **request.path_params))["lines"]):
        raise Refused(HTTPStatus.NOT_FOUND, "this activity has no journal yet", "reload the page")
    return HTMLResponse(render(read_change(lines), None), headers={"Content-Security-Policy": REPORT_POLICY})


ROUTES = [
    Route("/", partial(_cluster_page, "health")),
    Route("/changes", partial(_cluster_page, "changes")),
    Route("/backups", partial(_cluster_page, "backups")),
    Route("/environments", _environments),
    Route("/environments/{environment}", _environment),
    Route("/activities", _activities),
    Route("/activities/{id}", _activity),
    Route("/activities/{id}/report", _report),
    Route("/activities/{id}/log", logs.download),
    Route("/activities/{id}/events", logs.follow),
]
