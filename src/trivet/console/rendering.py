# SPDX-License-Identifier: GPL-3.0-or-later
"""Render the auto-escaped templates, and serve static files."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Mapping
from functools import cache
from http import HTTPStatus
from pathlib import Path
from typing import Any

from jinja2 import Environment, PackageLoader, StrictUndefined
from markupsafe import Markup
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response

from trivet.changes.report.formatting import capital, duration
from trivet.changes.report.page import styles
from trivet.console import formatting
from trivet.console.request import call_backend, on_grid
from trivet.console_backend.wire import TAIL_LINES
from trivet.metrics import formatting as figures
from trivet.metrics import plot
from trivet.metrics.flame import flame_graph
from trivet.model.action_table import FORMS
from trivet.model.labels import label
from trivet.model.roles import ROLES

_TYPES = {".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}


@cache
def _files() -> Mapping[str, bytes]:
    files = {
        path.name: path.read_bytes() for path in Path(__file__).with_name("static").iterdir() if path.suffix in _TYPES
    }
    return {**files, "report.css": styles().encode()}


@cache
def _static_url(name: str) -> str:
    return f"/static/{name}?{hashlib.sha256(_files()[name]).hexdigest()[:10]}"


async def static(request: Request) -> Response:
    """Serve a static file. Its URL includes a content hash, so browsers can cache it indefinitely."""
    if (name := request.path_params["name"]) not in _files():
        raise HTTPException(HTTPStatus.NOT_FOUND)
    return Response(
        _files()[name], media_type=_TYPES[Path(name).suffix], headers={"Cache-Control": "max-age=31536000, immutable"}
    )


@cache
def templates() -> Environment:
    """Return the Jinja environment with all templates compiled, because a Trivet upgrade may remove their files."""
    environment = Environment(
        loader=PackageLoader("trivet.console"),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        auto_reload=False,
    )
    state_filters = (formatting.tone, formatting.sentence, formatting.problems, formatting.proof, formatting.tree)
    text_filters = (formatting.ago, formatting.utc, capital, formatting.segment, duration)
    environment.filters.update({function.__name__: function for function in (*state_filters, *text_filters)})
    metric_filters = (figures.amount, figures.period, figures.route_cells, figures.describe_statement, plot.plot)
    environment.filters.update({function.__name__: function for function in metric_filters})
    environment.filters["label"] = label
    environment.filters["flame"] = lambda stacks, width: Markup(flame_graph(stacks, width))
    environment.globals.update(PLOT=plot, ROUTE_COLUMNS=figures.ROUTE_COLUMNS)
    environment.globals.update(static=_static_url, FORMS=FORMS, ROLES=ROLES, TAIL_LINES=TAIL_LINES)
    for name in environment.list_templates():
        environment.get_template(name)
    return environment


def standalone_page(request: Request, name: str, status: int = HTTPStatus.OK, /, **values: Any) -> Response:
    """Render a page without calling the backend."""
    template = templates().get_template(f"{name}.html.j2")
    return HTMLResponse(template.render(values, url=request.url, on_grid=on_grid(request)), status)


async def page(request: Request, name: str, status: int = HTTPStatus.OK, /, **values: Any) -> Response:
    """Render a page with the shared layout: the current user, running activities and pending approvals."""
    who, recent, waiting = await asyncio.gather(
        *(call_backend(request, query) for query in ("who", "activities", "approvals"))
    )
    return standalone_page(request, name, status, who=who, recent=recent["activities"], **waiting, **values)
