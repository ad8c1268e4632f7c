# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the speed goals on a lab of three nodes with the demo shop, each beside a baseline from the same run.

Needs root and an otherwise idle machine. All measurements take about 25 minutes on two cores.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass
from typing import Any

from trivet import api
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.settings import ansible_environment
from trivet.machines.lab import LabState
from trivet.machines.remote import Nodes
from trivet.node.common.wait import wait_until
from trivet.paths import labs_directory, shop_directory
from trivet.results import ResultKind, save_results

DEFAULT_LAB = "speed"
RATE = "20"
IDLE_SECONDS = 60
HEALTHY_SECONDS = 600
GOOD_RATIO = 1.5
"""A duration that misses its goal is accepted within this multiple of its baseline."""


@dataclass(frozen=True)
class Row:
    what: str
    value: float
    goal: float
    baseline: float | None = None
    baseline_what: str = ""
    unit: str = "s"
    details: str = ""

    def __str__(self) -> str:
        ratio = self.value / self.baseline if self.baseline else None
        is_close = ratio is not None and ratio <= GOOD_RATIO
        result = "met" if self.value <= self.goal else "near the baseline" if is_close else "missed"
        baseline = [f"{self.baseline:.2f} s: {self.baseline_what}", f"{ratio:.1f}"] if ratio else ["", ""]
        cells = [self.what, f"{self.value:.2f} {self.unit}", f"{self.goal:g}", *baseline, result, self.details]
        return f"| {' | '.join(cells)} |"


def run(*command: object, **variables: str) -> str:
    result = subprocess.run(
        list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True, env=os.environ | variables
    )
    if result.returncode != 0:
        sys.exit(f"error: {' '.join(map(str, command))} failed:\n{result.stdout[-4000:]}{result.stderr}")
    return result.stdout


def seconds(action: Callable[[], object], runs: int = 1) -> float:
    """Return the median duration."""
    durations = []
    for _ in range(runs):
        started = time.monotonic()
        action()
        durations.append(time.monotonic() - started)
    return statistics.median(durations)


def timed(*command: object, runs: int = 1, **variables: str) -> float:
    return seconds(lambda: run(*command, **variables), runs)


def wait_until_healthy(lab: LabState) -> None:
    command = ["trivet", "status", lab.name, "--fresh"]
    if not wait_until(lambda: subprocess.run(command, capture_output=True).returncode == 0, HEALTHY_SECONDS, 3):
        sys.exit(f"error: {lab.name} is not healthy\n  next: trivet status {lab.name}")


def boot(names: list[str]) -> None:
    """Start containers, and wait until systemd has started every service. A failed unit is no error here."""
    run("incus", "start", *names)
    script = "until systemctl is-system-running --wait 2>&1 | grep -qE '^(running|degraded)'; do sleep 0.2; done"
    for name in names:
        run("incus", "exec", name, "--", "timeout", HEALTHY_SECONDS, "sh", "-c", script)


def measure_help(_lab: LabState) -> Iterator[Row]:
    python = timed(sys.executable, "-c", "pass", runs=9)
    yield Row("`trivet --help`", timed("trivet", "--help", runs=9), 0.25, python, "`python -c pass`")


def measure_status(lab: LabState) -> Iterator[Row]:
    environment = load_environment(lab.name)

    def connect() -> None:
        with Nodes(environment) as nodes:
            nodes.run(environment.nodes[0], ["true"])

    fresh = f"{timed('trivet', 'status', lab.name, '--fresh', runs=3):.2f} s with `--fresh`"
    cached = timed("trivet", "status", lab.name, runs=7)
    yield Row("`trivet status`", cached, 0.8, seconds(connect, 7), "`ssh NODE true`", details=fresh)


def measure_idle(lab: LabState) -> Iterator[Row]:
    def cpu_seconds() -> float:
        states = (json.loads(run("incus", "query", f"/1.0/instances/{node.name}/state")) for node in lab.nodes)
        return float(sum(state["cpu"]["usage"] for state in states)) / 1e9

    before, started = cpu_seconds(), time.monotonic()
    time.sleep(IDLE_SECONDS)
    yield Row("three idle nodes", (cpu_seconds() - before) / (time.monotonic() - started), 0.2, unit="cores")


def measure_converge(lab: LabState) -> Iterator[Row]:
    inventory = load_environment(lab.name).inventory
    run("trivet", "converge", lab.name)
    ping = timed("ansible", "all", "-i", inventory, "-m", "ping", runs=3, **ansible_environment())
    baseline = (ping, "`ansible all -m ping`")
    yield Row("converge, nothing to change", timed("trivet", "converge", lab.name, runs=3), 5, *baseline)
    setting = inventory / "group_vars" / "all" / "benchmark.yml"
    setting.write_text("haproxy_queue_timeout_seconds: 23\n")
    try:
        changed = timed("trivet", "converge", lab.name)
    finally:
        setting.unlink()
    reverted = timed("trivet", "converge", lab.name)
    yield Row("converge, one setting changed", (changed + reverted) / 2, 15, *baseline)


def measure_resize(lab: LabState) -> Iterator[Row]:
    size = "6" if LabState.load(lab.name).size == "12" else "12"
    output = run("trivet", "upscale", lab.name, "--size", size, "--probe", RATE, "--yes", "--json")
    by_node: dict[str, float] = defaultdict(float)
    by_step: dict[str, list[float]] = defaultdict(list)
    for event in map(json.loads, output.splitlines()):
        if event["event"] == "step ends":
            by_node[event["node"]] += event["seconds"]
            by_step[event["step"]].append(event["seconds"])
    steps = ", ".join(f"{step} {statistics.median(values):.0f}" for step, values in by_step.items())
    name = lab.nodes[-1].name
    restart = timed("incus", "stop", name) + seconds(lambda: boot([name]))
    what = f"one node of a resize to size {size}, at {RATE} requests/s"
    yield Row(what, statistics.median(by_node.values()), 45, restart, "stop and boot of a node", details=steps)


def measure_deploy(lab: LabState) -> Iterator[Row]:
    deploy = ("trivet", "deploy", lab.name, shop_directory(), "--yes")
    run(*deploy)
    yield Row("deploy of an unchanged tree", timed(*deploy), 3)
    run("trivet", "redeploy", lab.name, "--yes")
    yield Row("rollback", timed("trivet", "rollback", lab.name, "--yes"), 5)


def measure_power(lab: LabState) -> Iterator[Row]:
    (result,) = api.run_chaos(load_environment(lab.name), api.chaos_scenarios(["power-off-all"])).rows
    if not result.ok or result.customers is None or result.customers.last_failure_seconds is None:
        sys.exit(f"error: the scenario power-off-all failed: {json.dumps(result.to_dict())}")
    names = [node.name for node in lab.nodes]
    run("incus", "stop", "--force", *names)
    baseline = (seconds(lambda: boot(names)), "boot of all nodes, without load")
    kinds = ", ".join(f"{kind} {value:.0f}" for kind, value in result.customers.last_failure_seconds_by_request.items())
    what = "last failed request after all nodes have power again"
    yield Row(what, result.customers.last_failure_seconds, 45, *baseline, details=kinds)


MEASUREMENTS: dict[str, Callable[[LabState], Iterator[Row]]] = {
    "help": measure_help,
    "converge": measure_converge,
    "status": measure_status,
    "idle": measure_idle,
    "power": measure_power,
    "resize": measure_resize,
    "deploy": measure_deploy,
}


def measure(name: str, chosen: list[str]) -> list[dict[str, Any]]:
    if not (labs_directory() / name).is_dir():
        print(f"creating lab {name}", file=sys.stderr)
        run("trivet", "lab", "up", name, "--like", "production")
        run("trivet", "converge", name)
    lab, rows = LabState.load(name), []
    print("| measurement | result | goal | baseline | ratio | goal is | details |\n" + "|---" * 7 + "|", flush=True)
    for measurement in chosen:
        wait_until_healthy(lab)
        for row in MEASUREMENTS[measurement](lab):
            print(row, flush=True)
            rows.append(asdict(row))
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(prog="benchmarks/run", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="MEASUREMENT", help=f"{', '.join(MEASUREMENTS)}; by default, all")
    parser.add_argument("--lab", metavar="NAME", help="use this lab, create it if needed, and keep it")
    args = parser.parse_args()
    if unknown := [name for name in args.names if name not in MEASUREMENTS]:
        parser.error(f"unknown measurement {unknown[0]!r}")
    if not args.lab and (labs_directory() / DEFAULT_LAB).is_dir():
        parser.error(f"lab {DEFAULT_LAB} exists: pass --lab {DEFAULT_LAB}, or remove it")
    try:
        save_results(ResultKind.SPEED, {"rows": measure(args.lab or DEFAULT_LAB, args.names or list(MEASUREMENTS))})
    finally:
        if not args.lab:
            run("trivet", "lab", "down", DEFAULT_LAB, "--yes")


if __name__ == "__main__":
    main()
