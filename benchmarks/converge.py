#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the first converge of three nodes against a plain apt-get, the second converge, and idle memory.

    .venv/bin/python benchmarks/converge.py

Creates and removes its own lab twice on this machine; about 15 minutes on two cores. Prints JSON. Compare the ratio:
the seconds depend on the machine.
"""

from __future__ import annotations

import json
import os
import time

from trivet.machines.ansible import ensure_secrets, load_environment, run_playbook
from trivet.machines.lab import Lab
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.results import ResultKind, machine_info, save_results

NAME = "bench"
IDLE_SECONDS = 60


def fresh_lab() -> Environment:
    """Recreate the lab with three unconfigured nodes like production's."""
    Lab(NAME).down()
    Lab(NAME).up(load_environment("production"))
    environment = load_environment(NAME)
    ensure_secrets(environment)
    return environment


def manual_packages(nodes: Nodes) -> set[str]:
    """Return the manually installed packages of the first node."""
    return set(nodes.run(nodes.environment.nodes[0], ["apt-mark", "showmanual"]).output.split())


def converge_seconds(environment: Environment) -> tuple[float, int]:
    """Converge, and return the duration and the number of changes."""
    started = time.monotonic()
    result = run_playbook(environment, "site.yml")
    return time.monotonic() - started, result.changed


def idle_memory_mib() -> dict[str, int]:
    """Return the memory in use that each node reports, excluding the page cache."""
    environment = load_environment(NAME)
    with Nodes(environment) as nodes:
        script = "awk '/MemTotal/ {t=$2} /MemAvailable/ {a=$2} END {print int((t-a)/1024)}' /proc/meminfo"
        results = nodes.run_on(environment.nodes, ["sh", "-c", script])
    return {answer.node: int(answer.output) for answer in results}


def apt_seconds(environment: Environment, packages: set[str]) -> float:
    """Time a plain apt-get of the packages on all nodes in parallel. As in a converge, it starts no service."""
    script = (
        "printf '#!/bin/sh\\nexit 101\\n' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d; "
        "apt-get update -q >/dev/null && DEBIAN_FRONTEND=noninteractive "
        "apt-get install -y -q --no-install-recommends " + " ".join(sorted(packages)) + " >/dev/null"
    )
    with Nodes(environment) as nodes:
        started = time.monotonic()
        results = nodes.run_on(environment.nodes, ["sh", "-c", script], timeout=1800)
        seconds = time.monotonic() - started
    failed = [answer.error for answer in results if answer.code != 0]
    if failed:
        raise SystemExit(f"apt-get failed: {failed[0]}")
    return seconds


def main() -> None:
    """Run the benchmark and print the results."""
    environment = fresh_lab()
    with Nodes(environment) as nodes:
        before = manual_packages(nodes)
    first, _ = converge_seconds(environment)
    second, changed = converge_seconds(environment)
    time.sleep(IDLE_SECONDS)
    memory = idle_memory_mib()
    with Nodes(environment) as nodes:
        packages = manual_packages(nodes) - before - {"opensearch"}
    environment = fresh_lab()
    bare = apt_seconds(environment, packages)
    Lab(NAME).down()
    figures = {
        "packages": len(packages),
        "bare_apt_seconds": round(bare, 1),
        "first_converge_seconds": round(first, 1),
        "ratio": round(first / bare, 2),
        "second_converge_seconds": round(second, 1),
        "second_converge_changed": changed,
        "idle_memory_mib": memory,
        "idle_memory_total_mib": sum(memory.values()),
        "load_average": os.getloadavg(),
    }
    save_results(ResultKind.CONVERGE, figures)
    print(json.dumps({"machine": machine_info(), **figures}, indent=2))


if __name__ == "__main__":
    main()
