# SPDX-License-Identifier: GPL-3.0-or-later
"""Pages for a cluster's metrics, routes and request traces."""

from __future__ import annotations

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from trivet.console.pages import chosen_cluster
from trivet.console.rendering import page
from trivet.console.request import call_backend
from trivet.console_backend.wire import PERIODS


async def _performance(request: Request) -> Response:
    chosen, query = await chosen_cluster(request), request.query_params
    environment, since, route = chosen["place"]["id"], query.get("since", "1h"), query.get("route", "")
    values = {**chosen, "since": since, "periods": PERIODS, "metrics": None, "beside": None}
    if (await call_backend(request, "glance", environment=environment))["measured"] is False:
        return await page(request, "performance", **values)
    values["metrics"] = await call_backend(request, "metrics", environment=environment, since=since, route=route)
    if route and (other := query.get("beside")):
        values["beside"] = await call_backend(request, "metrics", environment=other, since=since, route=route)
    return await page(request, "route" if route else "performance", **values)


async def _request(request: Request) -> Response:
    chosen = await chosen_cluster(request)
    request_id = request.query_params.get("id", "").strip()
    trace = await call_backend(request, "request", environment=chosen["place"]["id"], id=request_id)
    return await page(request, "request", **chosen, found=trace)


ROUTES = [Route("/performance", _performance), Route("/performance/request", _request)]
