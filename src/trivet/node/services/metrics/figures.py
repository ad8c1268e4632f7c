# SPDX-License-Identifier: GPL-3.0-or-later
"""What a store knows of a period: charts, and the table of routes."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from trivet.node.services.metrics.charts import CHARTS, Chart, times
from trivet.node.services.metrics.samples import quoted
from trivet.node.services.metrics.store import Store
from trivet.node.specs.metrics import INTERVAL_SECONDS

POINTS = 120
LONGEST_FOR_ROUTES = 7 * 86400
"""Routes have most of the series: a longer time would take a store seconds of a core."""


def figures(store: Store, now: float, seconds: int, route: str = "") -> dict[str, Any]:
    """Of the last seconds; of all requests, or of one route's."""
    of_routes = min(seconds, LONGEST_FOR_ROUTES)
    only = f"{{route={quoted(route)}}}" if route else ""
    step = INTERVAL_SECONDS * -(-(of_routes if route else seconds) // (POINTS * INTERVAL_SECONDS))
    # The last round that every machine has sent.
    end = int(now - 3) // INTERVAL_SECONDS * INTERVAL_SECONDS
    start = end - (of_routes if route else seconds) // step * step
    return {
        "start": start,
        "step": step,
        "charts": [_drawn(store, chart, start, end, step) for chart in (_of_route(only) if route else CHARTS)],
        "routes": _routes(store, only, of_routes, end),
        "routes_seconds": of_routes,
    }


def _of_route(only: str) -> Iterable[Chart]:
    counted = {"all": "seconds_count", "failed": "failures_total"}
    lines = {name: f"sum(rate(trivet_route_{series}{only}[$window]))" for name, series in counted.items()}
    return Chart("requests", "Requests", "per second", lines), times(f"trivet_route_seconds_bucket{only}")


def _drawn(store: Store, chart: Chart, start: int, end: int, step: int) -> dict[str, Any]:
    window = f"{max(step, 2 * INTERVAL_SECONDS)}s"
    lines = {
        name.format_map(defaultdict(str, labels)): [value and round(value, 4) for value in values]
        for name, query in chart.lines.items()
        for labels, values in store.lines(query.replace("$window", window), start, end, step)
    }
    return {"name": chart.name, "title": chart.title, "unit": chart.unit, "lines": lines}


def _routes(store: Store, only: str, seconds: int, end: int) -> list[dict[str, Any]]:
    """Each with a request, the one that took the most time first."""

    def grown(series: str, by: str = "route") -> str:
        return f"sum by ({by}) (increase(trivet_route_{series}{only}[{seconds}s]))"

    count = grown("seconds_count")
    queries = {
        "requests": f"{count} > 0",
        "failures": grown("failures_total"),
        "seconds": grown("seconds_sum"),
        "median_seconds": f"histogram_quantile(0.5, {grown('seconds_bucket', 'route, le')})",
        "p95_seconds": f"histogram_quantile(0.95, {grown('seconds_bucket', 'route, le')})",
        "cpu_seconds": grown("cpu_seconds_total"),
        "mean_memory_bytes": f"{grown('memory_bytes_total')} / {count}",
    }
    columns = {
        name: {labels["route"]: value for labels, value in store.values(query, end)} for name, query in queries.items()
    }
    rows: list[dict[str, Any]] = [
        {"route": route, **{name: round(column.get(route, 0.0), 4) for name, column in columns.items()}}
        for route in sorted(columns["requests"], key=lambda route: -columns["seconds"].get(route, 0.0))
    ]
    return [
        {**row, **{name: round(row[name]) for name in ("requests", "failures", "mean_memory_bytes")}} for row in rows
    ]
