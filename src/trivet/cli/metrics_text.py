# SPDX-License-Identifier: GPL-3.0-or-later
"""Format metrics as text and tables for a terminal."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from rich.table import Column, Table
from rich.text import Text

from trivet.api._cli import ROUTE_COLUMNS, amount, describe_statement, period, route_cells
from trivet.cli.output import Parts, format_short_time

BARS = "▁▂▃▄▅▆▇█"
COLUMNS = 40
SHOWN_ROUTES, SHOWN_FRAMES, SHOWN_ITEMS = 15, 12, 5

Data = dict[str, Any]


def overview(result: Data) -> Parts:
    """Format the summary of all routes."""
    yield from _charts_and_routes(result, result["environment"])
    yield from _statements(result["statements"], "Slow statements")
    if result["errors"]:
        new = sum(item["new"] for item in result["errors"])
        yield ""
        yield f"error groups: {len(result['errors'])}, {new} of them new: trivet debug errors {result['environment']}"
    yield from _problems(result)


def route(result: Data) -> Parts:
    """Format the details of one route."""
    yield from _charts_and_routes(result, f"{result['route']} on {result['environment']}")
    yield from _profile(result["profile"])
    yield from _statements(result["statements"], "Slow statements during its slow requests, matched by time")
    if result["requests"]:
        yield from _heading(f"Slow or failed requests; for details: trivet debug trace {result['environment']} ID")
        yield _requests(result["requests"][:SHOWN_ITEMS])
    yield from _problems(result)


def request(result: Data) -> Parts:
    """Format the trace of one request."""
    if result.get("location"):
        yield f"{result['url']} only redirects to {result['location']}"
    yield from (f"{line['log']} on {line['node']}: {line['line']}" for line in result["lines"])
    if result["requests"]:
        yield _requests(result["requests"])
        yield from _profile(result["profile"])
    elif result["lines"]:
        yield "no PHP record: the request was not slow, failed or profiled, or PHP did not handle it"
    else:
        yield f"request {result['id']} was not found; a very recent request may not be in the logs yet"
    yield from _statements(result["statements"], "Slow statements at that time, possibly from other requests")
    yield from _problems(result)


def errors(result: Data) -> Parts:
    """Format each error group with the stack of its latest error."""
    for item in result["errors"]:
        yield Text(f"{'NEW ' if item['new'] else ''}{item['kind']}: {item['message']}", "bold")
        request_id = f", request {item['request']}" if item["request"] else ""
        yield (
            f"  {item['count']:,} times since {_format_time(item['first'])}, "
            f"last {_format_time(item['last'])}{request_id}"
        )
        yield from (f"  {line}" for line in (f"at {item['place']}", *item["stack"][:SHOWN_FRAMES]))
    if not result["errors"]:
        yield "no error was recorded in this period"
    yield from _problems(result)


def series(result: Sequence[Data]) -> Parts:
    """Format the result of a PromQL query."""
    for item in result:
        yield " ".join([f"{item['value']:g}", *(f"{name}={value}" for name, value in item["labels"].items())])
    if not result:
        yield "no series matches"


def _charts_and_routes(result: Data, subject: str) -> Parts:
    yield Text(f"{subject}, {period(result['seconds'])}", "bold")
    table = Table("", "", "", _right_column("last"), _right_column("max"), box=None, pad_edge=False)
    for chart in result["charts"]:
        lines = {name: line for name, line in chart["lines"].items() if any(point is not None for point in line)}
        for index, (name, line) in enumerate(lines.items()):
            known = [value for value in line if value is not None]
            amounts = (amount(value, chart["unit"]) for value in (known[-1], max(known)))
            table.add_row("" if index else chart["title"], name, _sparkline(line, max(known)), *amounts)
    yield table if table.rows else "nothing was recorded in this period"
    yield from (f"{_format_time(mark['began'])}: {mark['what']}" for mark in reversed(result["marks"][:SHOWN_ITEMS]))
    if result["routes"]:
        routes = Table("route", *map(_right_column, ROUTE_COLUMNS), box=None, pad_edge=False)
        for item in result["routes"][:SHOWN_ROUTES]:
            routes.add_row(item["route"], *route_cells(item))
        yield from _heading(f"Routes of {period(result['routes_seconds'])}, by total time")
        yield routes


def _sparkline(line: Sequence[float | None], top: float) -> str:
    size = -(-len(line) // COLUMNS)
    parts = ([value for value in line[at : at + size] if value is not None] for at in range(0, len(line), size))
    return "".join(BARS[max(0, round(max(part) / (top or 1) * (len(BARS) - 1)))] if part else " " for part in parts)


def _profile(profile: Data) -> Parts:
    if not profile["hot_spots"]:
        yield from _heading("No profile samples yet")
        return
    yield from _heading(f"Hot spots; profiled requests: {profile['requests']}")
    for spot in profile["hot_spots"]:
        yield f"{amount(spot['share'], 'ratio'):>6}  {spot['function']}" + (
            f"  for {spot['for']}" if spot["for"] else ""
        )


def _statements(statements: Sequence[Data], title: str) -> Parts:
    if statements:
        yield from _heading(title)
    for item in statements[:SHOWN_ITEMS]:
        yield f"{amount(item['seconds'], 'seconds'):>6}  {describe_statement(item)}"
        yield f"        {item['text'][:400]}"


def _requests(requests: Sequence[Data]) -> Table:
    table = Table("id", "path", "route", "node", "status", "time", "CPU", "started", box=None, pad_edge=False)
    for item in requests:
        names = (str(item[key]) for key in ("id", "path", "route", "node", "status"))
        table.add_row(
            *names, *(amount(item[key], "seconds") for key in ("seconds", "cpu_seconds")), _format_time(item["at"])
        )
    return table


def _problems(result: Data) -> Parts:
    yield from (Text(f"incomplete: {problem}", "yellow") for problem in result["problems"])


def _heading(title: str) -> Parts:
    yield ""
    yield Text(title, "bold")


def _right_column(name: str) -> Column:
    return Column(name, justify="right", no_wrap=True)


def _format_time(timestamp: float) -> str:
    return f"{format_short_time(timestamp)} UTC"
