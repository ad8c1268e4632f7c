# SPDX-License-Identifier: GPL-3.0-or-later
"""Render the measurements in docs/figures.json, and update them from new test runs.

Each entry has ``what``, ``value``, ``unit``, ``command``, ``debian`` (the nodes' release) and ``commit``; the last two
are null if the run did not record them. Optional keys: ``goal`` (upper limit for the value), ``of`` (the total, if the
value is part of one) and ``note`` (a remark about this run).
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from pages.paths import ROOT
from pages.specs import table
from trivet.chaos.result import ScenarioResult

FILE = ROOT / "docs" / "figures.json"
RATE = 50
"""Requests per second at which the availability goals are measured."""
RESIZES = 3
UNKNOWN = "not recorded"

Fields = dict[str, Any]


def read() -> dict[str, Fields]:
    """Return all measurements by name (``GROUP.KEY``)."""
    measurements: dict[str, Fields] = json.loads(FILE.read_text(encoding="utf-8"))
    return measurements


def figure(name: str) -> str:
    """Format one measurement for inline use, with its Debian release."""
    entry = read()[name]
    return f"{amount(entry)} (Debian {entry['debian'] or UNKNOWN})"


def figures(*names: str) -> str:
    """Return a table of the named measurements."""
    measurements = read()
    header = ("measurement", "result", "goal", "command", "Debian", "commit")
    return table(header, [cells(measurements[name]) for name in names])


def amount(one: Fields) -> str:
    """Format a measurement's value with its total and unit."""
    total = f" of {one['of']:,}" if "of" in one else ""
    return f"{one['value']:,}{total} {one['unit']}"


def cells(one: Fields) -> tuple[str, ...]:
    """Return the table cells of a measurement."""
    goal = ""
    if "goal" in one:
        goal = (f"≤ {one['goal']:,}" if one["goal"] else "0") + (", **missed**" if one["value"] > one["goal"] else "")
    result = amount(one) + (f"; {one['note']}" if "note" in one else "")
    return one["what"], result, goal, f"`{one['command']}`", one["debian"] or UNKNOWN, one["commit"] or UNKNOWN


def take(folder: Path, debian: str) -> list[str]:
    """Update the measurements from the runs in a ``$TRIVET_RESULTS`` directory, and return the updated names."""
    runs = [json.loads(path.read_text(encoding="utf-8")) for path in sorted(folder.glob("*.json"))]
    measurements = read()
    updates = {
        name: entry for extract in (plain, resizes, failures) for name, entry in extract(runs) if name in measurements
    }
    for name, entry in updates.items():
        measurements[name].pop("note", None)
        measurements[name] |= {**entry, "debian": debian}
    FILE.write_text(json.dumps(measurements, indent=2, ensure_ascii=False) + "\n", encoding="utf-8")
    return list(updates)


def plain(runs: list[Fields]) -> Iterator[tuple[str, Fields]]:
    """Yield every value of every run, named ``KIND.KEY``."""
    for run in runs:
        for key, value in run["figures"].items():
            yield f"{run['kind']}.{key}", {"value": value, "commit": run["commit"]}


def resizes(runs: list[Fields]) -> Iterator[tuple[str, Fields]]:
    """Yield the combined measurements of the last three resizes, or nothing if there are fewer."""
    criteria = {"change": "resize", "outcome": "done", "rate_per_second": RATE}
    latest = [run for run in runs if criteria.items() <= run["figures"].items()][-RESIZES:]
    if len(latest) < RESIZES:
        return
    origin = {"commit": latest[-1]["commit"]}
    results = [run["figures"] for run in latest]
    failed, requests, orders_found, orders = (
        sum(result[key] for result in results) for key in ("failed", "requests", "orders_found", "orders_acknowledged")
    )
    p99_ratio = max(result["p99_during_ms"] / result["p99_before_ms"] for result in results)
    yield "resize.failed", {**origin, "value": failed, "of": requests}
    yield "resize.lost", {**origin, "value": orders - orders_found, "of": orders}
    yield "resize.p99", {**origin, "value": round(p99_ratio, 2)}
    yield "resize.gap", {**origin, "value": round(max(result["longest_gap_seconds"] for result in results), 2)}


def failures(runs: list[Fields]) -> Iterator[tuple[str, Fields]]:
    """Yield the chaos test measurements, using the latest result of each scenario."""
    suites = [run for run in runs if run["kind"] == "chaos" and run["figures"]["rate_per_second"] == RATE]
    rows = {
        row["scenario"]: (ScenarioResult.from_dict(row), run["commit"])
        for run in suites
        for row in run["figures"]["rows"]
    }
    measured = [(row, row.customers, commit) for row, commit in rows.values() if row.customers]
    if not measured:
        return
    for row, clients, commit in measured:
        recovery = "needs an operator" if row.recovered_after is None else f"healthy after {row.recovered_after:.0f} s"
        note = f"longest gap {clients.longest_gap:.2f} s; {recovery}"
        failed = clients.failed_reads + clients.failed_writes
        yield f"failure.{row.scenario}", {"value": failed, "note": note, "commit": commit}
    origin = {"commit": suites[-1]["commit"]}
    missed = [row.scenario for row, _, _ in measured if not row.ok]
    missed_note = {"note": ", ".join(missed)} if missed else {}
    yield "chaos.missed", {**origin, **missed_note, "value": len(missed), "of": len(measured)}
    verified = [clients for _, clients, _ in measured if clients.orders_lost is not None]
    lost, orders = (
        sum(stats.orders_lost or 0 for stats in verified),
        sum(stats.orders_acknowledged or 0 for stats in verified),
    )
    yield "chaos.lost", {**origin, "value": lost, "of": orders}
