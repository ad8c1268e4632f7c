# SPDX-License-Identifier: GPL-3.0-or-later
"""Render the auto-escaped templates with their filters, and serve static files."""

from __future__ import annotations

import asyncio
import hashlib
import time
from collections.abc import Iterable, Mapping
from functools import cache
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.parse import quote

from jinja2 import Environment, PackageLoader, StrictUndefined
from markupsafe import Markup
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response

from trivet.changes.report.formatting import capital, duration
from trivet.changes.report.page import styles
from trivet.console.request import call_backend, on_grid
from trivet.console_backend.wire import TAIL_LINES, Data
from trivet.metrics import formatting as figures
from trivet.metrics import plot
from trivet.metrics.flame import flame_graph
from trivet.model.action_table import FORMS
from trivet.model.deprecated_commands import current_spelling
from trivet.model.labels import label
from trivet.model.roles import ROLES
from trivet.text import format_time

_TYPES = {".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
_TONES = {
    **dict.fromkeys(("healthy", "done", "active", "proven"), "good"),
    **dict.fromkeys(("broken", "failed", "halted", "broken off", "damaged"), "bad"),
    **dict.fromkeys(("running", "making"), "moving"),
    **dict.fromkeys(("asleep", "inactive", "not proven"), "quiet"),
}
_SENTENCES = {
    "healthy": "{} is healthy.",
    "busy": "{} is busy.",
    "broken": "{} needs attention.",
    "unknown": "{} is in an unknown state.",
}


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
    page_filters = (tone, sentence, problems, proof, tree, ago, segment, capital, duration, label)
    metric_filters = (figures.amount, figures.period, figures.route_cells, figures.describe_statement, plot.plot)
    environment.filters.update(
        {function.__name__: function for function in (*page_filters, *metric_filters)},
        utc=format_time,
        flame=lambda stacks, width: Markup(flame_graph(stacks, width)),
    )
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


async def listing_page(name: str, request: Request) -> Response:
    """Render a page from the backend call of the same name."""
    return await page(request, name, **await call_backend(request, name))


# Template filters


def tone(state: str) -> str:
    """Return the CSS class that sets a state's color and symbol."""
    return _TONES.get(state, "warning")


def sentence(cluster: Data, subject: str) -> str:
    """Return a one-sentence summary of a cluster's health."""
    return _SENTENCES[cluster["state"]].format(subject) if cluster["looked"] else "Checking the nodes …"


def problems(cluster: Data) -> list[Data]:
    """Return a cluster's unhealthy findings, broken ones first.

    Each finding gets a ``slug``: the console action that runs its suggested command, or empty if there is none.
    """
    findings = []
    for item in (cluster["status"] or {}).get("findings", ()):
        command = current_spelling((item["next_command"] or "").removeprefix("trivet "))
        if item["state"] != "healthy":
            slugs = (
                slug for slug, name in cluster["verbs"].items() if command.startswith(f"{current_spelling(name)} ")
            )
            findings.append({**item, "slug": next(slugs, "")})
    return sorted(findings, key=lambda item: item["state"] != "broken")


def proof(backup: Data) -> str:
    """Return a backup's verification state."""
    return "not proven" if not backup["proof"] else "proven" if backup["proof"]["good"] else "damaged"


def tree(environments: Iterable[Data]) -> list[Data]:
    """Nest a project's environments under their parents, as ``children``. A cycle is broken by making one a root."""
    items = list(environments)
    remaining = {item["id"]: item for item in items}

    def subtree(item: Data) -> Data:
        del remaining[item["id"]]
        return {
            **item,
            "children": [subtree(one) for one in items if one["parent"] == item["branch"] and one["id"] in remaining],
        }

    branches = {item["branch"] for item in items}
    return [
        subtree(item) for item in sorted(items, key=lambda item: item["parent"] in branches) if item["id"] in remaining
    ]


def ago(timestamp: float) -> str:
    """Format a timestamp as an approximate age, such as "5 min ago"."""
    minutes = int(time.time() - timestamp) // 60
    if minutes < 60:
        return f"{minutes} min ago" if minutes > 0 else "just now"
    return f"{minutes // 60} h ago" if minutes < 2880 else f"{minutes // 1440} days ago"


def segment(text: str) -> str:
    """Quote text as one URL path segment."""
    return quote(text, safe="")
