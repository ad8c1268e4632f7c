# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the speed goals on a lab of three nodes with the demo shop, each beside a baseline from the same run.

Needs root and an otherwise idle machine. All measurements take about 45 minutes on two cores. If TRIVET_MAGENTO names a
Magento repository, a second lab measures pushes, requests and the guard with a copy of it, in another 45 minutes.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import asdict

import magento
from guard import measure_apply
from measuring import HEALTHY_SECONDS, Row, run, seconds, timed, wait_until_healthy
from scaling import measure_scaling

from trivet import api
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.settings import ansible_environment
from trivet.machines.lab import LabState
from trivet.machines.remote import Nodes
from trivet.paths import labs_directory, shop_directory
from trivet.results import ResultKind, save_results

DEFAULT_LAB = "speed"
RATE = "20"
IDLE_SECONDS = 60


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
    "scaling": measure_scaling,
    "apply": measure_apply,
}


def create_lab(name: str) -> None:
    run("trivet", "lab", "up", name, "--like", "production")
    run("trivet", "converge", name)


def measure(name: str, create: Callable[[str], None], chosen: list[str], *, keep: bool) -> Iterator[Row]:
    if not chosen:
        return
    if (labs_directory() / name).is_dir() and not keep:
        sys.exit(f"error: lab {name} exists: pass --lab {DEFAULT_LAB}, or remove it")
    try:
        if not (labs_directory() / name).is_dir():
            print(f"creating lab {name}", file=sys.stderr)
            create(name)
        lab = LabState.load(name)
        for measurement in chosen:
            wait_until_healthy(lab)
            for row in (MEASUREMENTS | magento.MEASUREMENTS)[measurement](lab):
                print(row, flush=True)
                yield row
    finally:
        if not keep:
            run("trivet", "lab", "down", name, "--yes")


def main() -> None:
    known = [*MEASUREMENTS, *magento.MEASUREMENTS]
    parser = argparse.ArgumentParser(prog="benchmarks/run", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="MEASUREMENT", help=f"{', '.join(known)}; by default, all")
    parser.add_argument("--lab", metavar="NAME", help="use the labs NAME and NAME-magento, create and keep them")
    args = parser.parse_args()
    available = known if os.environ.get(magento.VARIABLE) else list(MEASUREMENTS)
    for name in (name for name in args.names if name not in available):
        parser.error(f"{name} needs {magento.VARIABLE}" if name in known else f"unknown measurement {name!r}")
    chosen, lab, keep = args.names or available, args.lab or DEFAULT_LAB, bool(args.lab)
    print("| measurement | result | goal | baseline | ratio | goal is | details |\n" + "|---" * 7 + "|", flush=True)
    rows = [
        *measure(lab, create_lab, [name for name in chosen if name in MEASUREMENTS], keep=keep),
        *measure(
            f"{lab}-magento", magento.create_lab, [name for name in chosen if name not in MEASUREMENTS], keep=keep
        ),
    ]
    save_results(ResultKind.SPEED, {"rows": list(map(asdict, rows))})


if __name__ == "__main__":
    main()
