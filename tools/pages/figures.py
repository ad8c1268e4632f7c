# SPDX-License-Identifier: GPL-3.0-or-later
"""docs/figures.json: each current figure once, its tables in pages, and how a new run replaces it.

A figure has ``what``, ``value``, ``unit``, ``command``, ``debian`` (of the nodes) and ``commit``; the last two are null
where the run did not record them. It may have ``goal`` (the most that the value should be), ``of`` (the whole of which
the value is a part) and ``note`` (what a reader must know of this run).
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
"""Requests per second at which the promises are measured."""
RESIZES = 3
UNKNOWN = "not recorded"

Fields = dict[str, Any]


def read() -> dict[str, Fields]:
    """All figures, by their names: ``GROUP.KEY``."""
    found: dict[str, Fields] = json.loads(FILE.read_text(encoding="utf-8"))
    return found


def figure(name: str) -> str:
    """One figure for a sentence, with its Debian."""
    one = read()[name]
    return f"{amount(one)} (Debian {one['debian'] or UNKNOWN})"


def figures(*names: str) -> str:
    """Return a table of these figures."""
    known = read()
    header = ("measurement", "result", "goal", "command", "Debian", "commit")
    return table(header, [cells(known[name]) for name in names])


def amount(one: Fields) -> str:
    """The value with its unit."""
    whole = f" of {one['of']:,}" if "of" in one else ""
    return f"{one['value']:,}{whole} {one['unit']}"


def cells(one: Fields) -> tuple[str, ...]:
    """A figure as a row."""
    goal = ""
    if "goal" in one:
        goal = (f"≤ {one['goal']:,}" if one["goal"] else "0") + (", **missed**" if one["value"] > one["goal"] else "")
    told = amount(one) + (f"; {one['note']}" if "note" in one else "")
    return one["what"], told, goal, f"`{one['command']}`", one["debian"] or UNKNOWN, one["commit"] or UNKNOWN


def take(folder: Path, debian: str) -> list[str]:
    """Replace the figures that the files of a ``$TRIVET_RESULTS`` folder have; their names."""
    runs = [json.loads(path.read_text(encoding="utf-8")) for path in sorted(folder.glob("*.json"))]
    known = read()
    fresh = {name: one for find in (plain, resizes, failures) for name, one in find(runs) if name in known}
    for name, one in fresh.items():
        known[name].pop("note", None)
        known[name] |= {**one, "debian": debian}
    FILE.write_text(json.dumps(known, indent=2, ensure_ascii=False) + "\n", encoding="utf-8")
    return list(fresh)


def plain(runs: list[Fields]) -> Iterator[tuple[str, Fields]]:
    """Figures that are named by the kind of a run and one of its keys."""
    for run in runs:
        for key, value in run["figures"].items():
            yield f"{run['kind']}.{key}", {"value": value, "commit": run["commit"]}


def resizes(runs: list[Fields]) -> Iterator[tuple[str, Fields]]:
    """The figures of the last three resizes together; none of fewer."""
    wanted = {"change": "resize", "outcome": "done", "rate_per_second": RATE}
    last = [run for run in runs if wanted.items() <= run["figures"].items()][-RESIZES:]
    if len(last) < RESIZES:
        return
    made = {"commit": last[-1]["commit"]}
    each = [run["figures"] for run in last]
    failed, requests, found, orders = (
        sum(one[key] for one in each) for key in ("failed", "requests", "orders_found", "orders_acknowledged")
    )
    slower = max(one["p99_during_ms"] / one["p99_before_ms"] for one in each)
    yield "resize.failed", {**made, "value": failed, "of": requests}
    yield "resize.lost", {**made, "value": orders - found, "of": orders}
    yield "resize.p99", {**made, "value": round(slower, 2)}
    yield "resize.gap", {**made, "value": round(max(one["longest_gap_seconds"] for one in each), 2)}


def failures(runs: list[Fields]) -> Iterator[tuple[str, Fields]]:
    """The figures of the failure suite, from the last row of each scenario."""
    suites = [run for run in runs if run["kind"] == "chaos" and run["figures"]["rate_per_second"] == RATE]
    rows = {
        row["scenario"]: (ScenarioResult.from_dict(row), run["commit"])
        for run in suites
        for row in run["figures"]["rows"]
    }
    tried = [(row, row.customers, commit) for row, commit in rows.values() if row.customers]
    if not tried:
        return
    for row, customers, commit in tried:
        back = "needs an operator" if row.recovered_after is None else f"healthy after {row.recovered_after:.0f} s"
        note = f"longest gap {customers.longest_gap:.2f} s; {back}"
        failed = customers.failed_reads + customers.failed_writes
        yield f"failure.{row.scenario}", {"value": failed, "note": note, "commit": commit}
    made = {"commit": suites[-1]["commit"]}
    missed = [row.scenario for row, _, _ in tried if not row.ok]
    named = {"note": ", ".join(missed)} if missed else {}
    yield "chaos.missed", {**made, **named, "value": len(missed), "of": len(tried)}
    verified = [customers for _, customers, _ in tried if customers.orders_lost is not None]
    lost, orders = sum(one.orders_lost or 0 for one in verified), sum(one.orders_acknowledged or 0 for one in verified)
    yield "chaos.lost", {**made, "value": lost, "of": orders}
