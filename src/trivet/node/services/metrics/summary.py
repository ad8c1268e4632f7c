# SPDX-License-Identifier: GPL-3.0-or-later
"""Query a metrics store for the charts and the route table of a period."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from trivet.node.services.metrics.charts import CHARTS, Chart, latency_chart
from trivet.node.services.metrics.samples import quoted
from trivet.node.services.metrics.store import Store
from trivet.node.specs.metrics import INTERVAL_SECONDS

POINTS = 120
MAX_ROUTE_SECONDS = 7 * 86400
"""Routes account for most series, so a longer period would cost the store seconds of CPU time."""


def summarize(store: Store, now: float, seconds: int, route: str = "") -> dict[str, Any]:
    route_seconds = min(seconds, MAX_ROUTE_SECONDS)
    selector = f"{{route={quoted(route)}}}" if route else ""
    chart_seconds = route_seconds if route else seconds
    step = INTERVAL_SECONDS * -(-chart_seconds // (POINTS * INTERVAL_SECONDS))
    # End at the last round that every machine has sent.
    end = int(now - 3) // INTERVAL_SECONDS * INTERVAL_SECONDS
    start = end - chart_seconds // step * step
    return {
        "start": start,
        "step": step,
        "charts": [
            _query_chart(store, chart, start, end, step) for chart in (_route_charts(selector) if route else CHARTS)
        ],
        "routes": _routes(store, selector, route_seconds, end),
        "routes_seconds": route_seconds,
    }


def _route_charts(selector: str) -> Iterable[Chart]:
    counters = {"all": "seconds_count", "failed": "failures_total"}
    lines = {name: f"sum(rate(trivet_route_{series}{selector}[$window]))" for name, series in counters.items()}
    return Chart("requests", "Requests", "per second", lines), latency_chart(f"trivet_route_seconds_bucket{selector}")


def _query_chart(store: Store, chart: Chart, start: int, end: int, step: int) -> dict[str, Any]:
    window = f"{max(step, 2 * INTERVAL_SECONDS)}s"
    lines = {
        name.format_map(defaultdict(str, labels)): [value and round(value, 4) for value in values]
        for name, query in chart.lines.items()
        for labels, values in store.lines(query.replace("$window", window), start, end, step)
    }
    return {"name": chart.name, "title": chart.title, "unit": chart.unit, "lines": lines}


def _routes(store: Store, selector: str, seconds: int, end: int) -> list[dict[str, Any]]:
    """Return the routes that had requests, by total time, descending."""

    def increase(series: str, by: str = "route") -> str:
        return f"sum by ({by}) (increase(trivet_route_{series}{selector}[{seconds}s]))"

    count = increase("seconds_count")
    queries = {
        "requests": f"{count} > 0",
        "failures": increase("failures_total"),
        "seconds": increase("seconds_sum"),
        "median_seconds": f"histogram_quantile(0.5, {increase('seconds_bucket', 'route, le')})",
        "p95_seconds": f"histogram_quantile(0.95, {increase('seconds_bucket', 'route, le')})",
        "cpu_seconds": increase("cpu_seconds_total"),
        "mean_memory_bytes": f"{increase('memory_bytes_total')} / {count}",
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
