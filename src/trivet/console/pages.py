# SPDX-License-Identifier: GPL-3.0-or-later
"""Pages for environments, metrics, the guard and activities, and the forms that start actions."""

from __future__ import annotations

import re
import secrets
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
from trivet.console.rendering import listing_page, page
from trivet.console.request import call_backend, read_fields, redirect
from trivet.console_backend.wire import PERIODS, TAIL, Data, Refused
from trivet.model.action_table import FORMS

REPORT_POLICY = "sandbox; default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"


async def _chosen_cluster(request: Request) -> Data:
    """Return template values: ``clusters`` (all) and ``place`` (the one in the query string, by default production)."""
    clusters = [item for item in (await call_backend(request, "environments"))["environments"] if item["cluster"]]
    clusters.sort(key=lambda item: item["branch"] != "production")
    chosen = request.query_params.get("environment") or clusters[0]["id"]
    environment = await call_backend(request, "environment", environment=chosen)
    if not environment["cluster"]:
        raise Refused(HTTPStatus.NOT_FOUND, f"{environment['branch']} is not a cluster")
    return {"clusters": clusters, "place": environment}


async def _cluster_page(name: str, request: Request) -> Response:
    chosen, question = await _chosen_cluster(request), {"changes": "activities", "health": "glance"}.get(name)
    values = await call_backend(request, question, environment=chosen["place"]["id"]) if question else {}
    return await page(request, name, **chosen, **values)


async def _performance(request: Request) -> Response:
    chosen, query = await _chosen_cluster(request), request.query_params
    environment, since, route = chosen["place"]["id"], query.get("since", "1h"), query.get("route", "")
    values = {**chosen, "since": since, "periods": PERIODS, "metrics": None, "beside": None}
    if (await call_backend(request, "glance", environment=environment))["measured"] is False:
        return await page(request, "performance", **values)
    values["metrics"] = await call_backend(request, "metrics", environment=environment, since=since, route=route)
    if route and (other := query.get("beside")):
        values["beside"] = await call_backend(request, "metrics", environment=other, since=since, route=route)
    return await page(request, "route" if route else "performance", **values)


async def _request(request: Request) -> Response:
    chosen = await _chosen_cluster(request)
    request_id = request.query_params.get("id", "").strip()
    trace = await call_backend(request, "request", environment=chosen["place"]["id"], id=request_id)
    return await page(request, "request", **chosen, found=trace)


async def _guard(request: Request) -> Response:
    """Show the page even if a query fails, because its actions may still work."""
    chosen, since = await _chosen_cluster(request), request.query_params.get("since", "1h")
    ask = partial(call_backend, request, environment=chosen["place"]["id"])
    values = {**chosen, "since": since, "periods": PERIODS, "guard": None, "top": None}
    try:
        values["guard"] = await ask("guard rules")
        values["top"] = await ask("guard top", since=since)
    except Refused as refused:
        return await page(request, "guard", refused.status, **values, refused=refused)
    return await page(request, "guard", **values, refused=None)


async def _environment(request: Request) -> Response:
    environment = await call_backend(request, "environment", **request.path_params)
    return await page(
        request, "environment", place=environment, **await call_backend(request, "activities", **request.path_params)
    )


async def _activities(request: Request) -> Response:
    return await page(request, "activities")


async def _activity(request: Request) -> Response:
    ask = partial(call_backend, request, **request.path_params)
    activity, journal = await ask("activity"), await ask("journal")
    change = read_change(journal["lines"])
    chart = Markup(render_chart(change, time.time() if journal["running"] else None)) if change.attempts else ""
    # An htmx refresh omits the log, which the browser updates from a separate event stream.
    log = None if "hx-request" in request.headers else await ask("log", offset=TAIL)
    environments = (await call_backend(request, "environments"))["environments"]
    exists = any(item["id"] == activity["environment"] for item in environments)
    request_id = ""
    if (activity["kind"], activity["state"]) == ("profile", "done"):
        # `trivet debug profile` ends its log with the ID of the request that it sent.
        lines = (await ask("log", offset=TAIL))["lines"]
        request_id = "".join(re.findall(r"trivet debug trace \S+ ([0-9a-f]{32})\b", "\n".join(lines))[-1:])
    return await page(request, "activity", activity=activity, chart=chart, log=log, there=exists, profiled=request_id)


async def _report(request: Request) -> Response:
    if not (lines := (await call_backend(request, "journal", **request.path_params))["lines"]):
        raise Refused(HTTPStatus.NOT_FOUND, "this activity has no journal yet", "reload the page")
    return HTMLResponse(render(read_change(lines), None), headers={"Content-Security-Policy": REPORT_POLICY})


async def _form(request: Request, values: Data | None = None, refused: Refused | None = None) -> Response:
    """Show an action's form or, once that is submitted, its plan."""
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
    return redirect(f"/activities/{activity['id']}")


ROUTES = [
    Route("/", partial(_cluster_page, "health")),
    Route("/changes", partial(_cluster_page, "changes")),
    Route("/backups", partial(_cluster_page, "backups")),
    Route("/environments", partial(listing_page, "environments")),
    Route("/environments/{environment}", _environment),
    Route("/activities", _activities),
    Route("/activities/{id}", _activity),
    Route("/activities/{id}/report", _report),
    Route("/activities/{id}/log", logs.download),
    Route("/activities/{id}/events", logs.follow),
    Route("/performance", _performance),
    Route("/performance/request", _request),
    Route("/guard", _guard),
    Route("/environments/{environment}/{verb}", _form),
    Route("/environments/{environment}/{verb}", _submit, methods=["POST"]),
]
