#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare each node's duration in the last rollout with the time that its services and machine need.

    .venv/bin/python benchmarks/rotation.py ENV

Reads ENV's newest journal, each node's systemd journal, and the search engine's logs. Prints JSON; changes nothing.

- ``services_seconds``: the sum of all unit stops and starts, plus the search engine's catch-up, from the end of its
  start until all shards are in sync. MariaDB's start includes its catch-up: it notifies systemd once it is synced.
- ``machine_seconds``: the provider's step.
- ``ratio``: the node's duration divided by the sum of the two.
- ``floor_seconds``: that sum with overlaps counted once, because a rollout stops and starts services in parallel.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from datetime import datetime
from typing import Any, NamedTuple

from trivet.changes.run.directories import journals_directory
from trivet.machines.ansible import load_environment
from trivet.machines.remote import Nodes
from trivet.model import Node
from trivet.node.agent.journal import parse
from trivet.node.specs.debian import RELEASES
from trivet.results import ResultKind, save_results

ENGINES = ("elasticsearch", "opensearch")
UNITS = (
    *ENGINES,
    "glusterd",
    "haproxy",
    "keepalived",
    "mariadb",
    "nginx",
    *(f"php{release.php}-fpm" for release in RELEASES.values()),
    "redis-cache",
    "redis-sentinel",
    "redis-session",
    "trivet-glusterfs-bricks",
    "trivet-shared",
)
MACHINE_STEPS = ("resize", "reboot")
IN_STEP = r"health status changed from .* to \[\?GREEN"
# systemd's catalogue: SD_MESSAGE_UNIT_STARTING, _STARTED, _STOPPING, _STOPPED.
BEGINS = {"7d4958e842da4a758f6c1cdc7b36dcc5": "start", "de5b426a63be47a7b6ac3eaac82e2f6f": "stop"}
ENDS = {"39f53479d3a045ac8e11786248231fbf": "start", "9d1aaa27d60140bd96365438aad20286": "stop"}


def entries(nodes: Nodes, node: Node, since: float, until: float) -> Iterator[dict[str, str]]:
    """Yield systemd's own journal entries between two epoch times."""
    command = ["journalctl", "-o", "json", "--no-pager", f"--since=@{since:.0f}", f"--until=@{until + 1:.0f}", "_PID=1"]
    for line in nodes.run(node, command, timeout=60).output.splitlines():
        yield json.loads(line)


class Span(NamedTuple):
    """A time interval in epoch seconds."""

    begin: float
    end: float


def unit_spans(lines: Iterator[dict[str, str]]) -> dict[str, dict[str, list[Span]]]:
    """Return the intervals in which each unit was stopping and starting."""
    began: dict[tuple[str, str], float] = {}
    spans: dict[str, dict[str, list[Span]]] = {}
    for line in lines:
        unit = line.get("UNIT", "").removesuffix(".service")
        message, at = line.get("MESSAGE_ID", ""), int(line["__REALTIME_TIMESTAMP"]) / 1e6
        if unit not in UNITS:
            continue
        if message in BEGINS:
            began[unit, BEGINS[message]] = at
        elif message in ENDS and (start := began.pop((unit, ENDS[message]), None)) is not None:
            spans.setdefault(unit, {}).setdefault(ENDS[message], []).append(Span(start, at))
    return spans


def in_step_times(nodes: Nodes) -> list[float]:
    """Return the epoch times at which the search cluster turned green, as logged by its leader at the time."""
    script = f"date +%z; grep -h '{IN_STEP}' /var/log/opensearch/*.log /var/log/elasticsearch/*.log 2>/dev/null || true"
    times = []
    for answer in nodes.run_on(nodes.environment.nodes, ["sh", "-c", script]):
        zone, *lines = answer.output.splitlines()
        times += [datetime.strptime(f"{line[1:24]} {zone}", "%Y-%m-%dT%H:%M:%S,%f %z").timestamp() for line in lines]
    return times


def catch_up_spans(units: dict[str, dict[str, list[Span]]], in_step: list[float], until: float) -> list[Span]:
    """Return the interval from the search engine's start until the cluster last turned green before ``until``."""
    started = [span.end for engine in ENGINES for span in units.get(engine, {}).get("start", [])]
    passed = [at for at in in_step if started and max(started) < at < until]
    return [Span(max(started), max(passed))] if passed else []


def machine_spans(lines: list[dict[str, Any]]) -> list[Span]:
    """Return the intervals of the provider's steps, from a node's lines of the rollout journal."""
    spans, began = [], None
    for line in lines:
        if line.get("step") not in MACHINE_STEPS:
            continue
        if line["kind"] == "begin":
            # An interrupted step has no end line; its retry has a new begin line.
            began = line["at"]
        elif line["kind"] == "end" and began is not None:
            spans.append(Span(began, line["at"]))
            began = None
    return spans


def covered(spans: list[Span]) -> float:
    """Return the length of the union of the intervals."""
    seconds, until = 0.0, 0.0
    for begin, end in sorted(spans):
        seconds += max(0.0, end - max(begin, until))
        until = max(until, end)
    return seconds


def figures(own: list[dict[str, Any]], units: dict[str, dict[str, list[Span]]], in_step: list[float]) -> dict[str, Any]:
    """Compute a node's results from its journal lines, its units' intervals and the search cluster's green times."""
    seconds = own[-1]["at"] - own[0]["at"]
    catch_up, machine = catch_up_spans(units, in_step, own[-1]["at"]), machine_spans(own)
    services = [span for kinds in units.values() for spans in kinds.values() for span in spans] + catch_up
    whole, floor = total(services + machine), covered(services + machine)
    return {
        "seconds": round(seconds, 1),
        "services_seconds": round(total(services), 1),
        "machine_seconds": round(total(machine), 1),
        "ratio": round(seconds / whole, 2) if whole else None,
        "floor_seconds": round(floor, 1),
        "ratio_to_floor": round(seconds / floor, 2) if floor else None,
        "steps": {line["step"]: line["seconds"] for line in own if line["kind"] == "end"},
        "units": {
            unit: {kind: round(total(spans), 1) for kind, spans in kinds.items()} for unit, kinds in units.items()
        },
        "search_catch_up": round(total(catch_up), 1),
    }


def total(spans: list[Span]) -> float:
    """Return the summed length of the intervals."""
    return sum(end - begin for begin, end in spans)


def main() -> None:
    """Compute and print the results."""
    environment = load_environment(sys.argv[1])
    lines = parse(max(journals_directory(environment.label).glob("*.jsonl")).read_text(encoding="utf-8"))
    result = {}
    with Nodes(environment) as nodes:
        in_step = in_step_times(nodes)
        for node in environment.nodes:
            own = [line for line in lines if line.get("node") == node.name]
            since, until = own[0]["at"], own[-1]["at"]
            result[node.name] = figures(own, unit_spans(entries(nodes, node, since, until)), in_step)
    save_results(ResultKind.OVERHEAD, {"nodes": result})
    print(json.dumps(result, indent=2))


if __name__ == "__main__":
    main()
