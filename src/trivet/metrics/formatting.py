# SPDX-License-Identifier: GPL-3.0-or-later
"""Format metrics for the terminal and the console."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def amount(value: float, unit: str) -> str:
    """Format a value in a chart's unit or in ``bytes``."""
    if unit == "ratio":
        return f"{value * 100:.0f} %"
    if unit == "bytes":
        return f"{amount(value / 2**20, 'count')} MiB"
    if unit == "seconds" and value < 0.9995:
        return f"{value * 1000:.0f} ms"
    number = f"{value:,.0f}" if value >= 10 else f"{value:.2g}"
    return {"seconds": f"{number} s", "per second": f"{number}/s"}.get(unit, number)


def route_cells(route: Mapping[str, Any]) -> tuple[str, ...]:
    """Format a route's metrics, in the order of :data:`ROUTE_COLUMNS`."""
    times = (amount(route[key], "seconds") for key in ("median_seconds", "p95_seconds", "seconds"))
    waiting = max(0.0, 1 - route["cpu_seconds"] / route["seconds"]) if route["seconds"] else 0.0
    return (
        f"{route['requests']:,}",
        f"{route['failures']:,}",
        *times,
        amount(route["cpu_seconds"] / max(1, route["requests"]), "seconds"),
        amount(waiting, "ratio"),
        amount(route["mean_memory_bytes"], "bytes"),
    )


ROUTE_COLUMNS = ("requests", "failed", "median", "p95", "total time", "CPU", "waiting", "memory")


def describe_statement(statement: Mapping[str, Any]) -> str:
    scan = ", without an index" if statement["full_scan"] else ""
    longest = amount(statement["longest_seconds"], "seconds")
    return f"{statement['count']:,} times, up to {longest} and {statement['rows_examined']:,} rows{scan}"


def period(seconds: int) -> str:
    """Describe a period that ends now, such as "the last 2 hours"."""
    for size, word in ((86400, "day"), (3600, "hour"), (60, "minute")):
        if seconds % size == 0:
            return f"the last {word}" if seconds == size else f"the last {seconds // size} {word}s"
    return f"the last {seconds} seconds"
