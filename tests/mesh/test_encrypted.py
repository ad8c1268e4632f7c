# SPDX-License-Identifier: GPL-3.0-or-later
"""Enable encryption between three nodes under load: `bin/test mesh`."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.failures.commands import healthy, incus, on, record, trivet
from tests.labs import SHARED, converged
from trivet.api import Environment, measured
from trivet.containers.machine import install_packages
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.secrets import read_vault, secrets_file, write_vault
from trivet.machines.lab import LabState
from trivet.paths import labs_directory
from trivet.results import ResultKind, save_results

RATE = 25.0
COST_SECONDS = 60
LEAST_BYTES = 1_000_000
"""The minimum size of a capture. An empty one would trivially contain no clear text."""
CLEAR = {
    "a query": b"INSERT INTO",
    "a session": b"sess_",
    "a search": b'"query"',
    "a file": b"trusted.glusterfs",
    "a page": b"HTTP/1.1 200",
}
"""Byte sequences that the load causes the nodes to exchange."""


@pytest.fixture(scope="module")
def lab() -> LabState:
    """The lab without encryption."""
    install_packages(print, ("tcpdump",))
    setting(SHARED).unlink(missing_ok=True)
    return converged()


def setting(name: str) -> Path:
    return labs_directory() / name / "inventory" / "group_vars" / "all" / "mesh.yml"


def under_load(what: str, lab: LabState, work: Callable[[], object]) -> None:
    """Run ``work`` under load, and assert that no request fails and no order is lost."""
    report, _ = measured(Environment.load(lab.name).description, RATE, lambda _listener: work())
    record(what, report)
    assert report.total.failures == 0, report.failures
    assert report.orders.verified and report.orders.found == report.orders.acknowledged > 0


def used_seconds(lab: LabState) -> float:
    """Return the CPU time that the nodes have used since they started."""
    states = [json.loads(incus("query", f"/1.0/instances/{node.name}/state")) for node in lab.nodes]
    return float(sum(state["cpu"]["usage"] for state in states)) / 1e9


def cost(lab: LabState) -> dict[str, float]:
    """Measure latency and CPU time per request under a constant load."""
    began = used_seconds(lab)
    report, _ = measured(Environment.load(lab.name).description, RATE, lambda _listener: time.sleep(COST_SECONDS))
    used = used_seconds(lab) - began
    assert report.total.failures == 0, report.failures
    latency = report.total.latency_ms
    return {
        "p50_ms": round(latency.p50, 1),
        "p99_ms": round(latency.p99, 1),
        "cpu_ms_per_request": round(1000 * used / report.total.requests, 1),
    }


def captured(lab: LabState, folder: Path) -> bytes:
    """Capture the traffic between the first node and the others' own addresses, under load."""
    first, *others = lab.nodes
    link = json.loads(incus("query", f"/1.0/instances/{first.name}/state"))["network"]["eth0"]["host_name"]
    file = folder / "packets"
    between = f"host {first.address} and ({' or '.join(f'host {node.address}' for node in others)})"
    command = ["tcpdump", "-i", link, "-w", str(file), "-s", "0", "-U", "--immediate-mode", between]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as capture:
        under_load("a capture between the nodes", lab, lambda: None)
        capture.terminate()
    packets = file.read_bytes()
    assert len(packets) > LEAST_BYTES
    return packets


@pytest.fixture(scope="module")
def without(lab: LabState) -> dict[str, float]:
    """The cost without the mesh."""
    return cost(lab)


def test_traffic_is_readable_without_the_mesh(lab: LabState, tmp_path: Path, without: dict[str, float]) -> None:
    assert without["cpu_ms_per_request"] > 0
    packets = captured(lab, tmp_path)
    assert [what for what, word in CLEAR.items() if word not in packets] == []


def test_mesh_is_enabled_under_load(lab: LabState) -> None:
    setting(lab.name).write_text("mesh_enabled: true\n")
    under_load("the mesh is switched on", lab, lambda: trivet("converge", lab.name, timeout=1800))
    assert healthy(lab.name)


def test_traffic_is_unreadable_with_the_mesh(lab: LabState, tmp_path: Path) -> None:
    packets = captured(lab, tmp_path)
    assert [what for what, word in CLEAR.items() if word in packets] == []
    dropped = on(lab.nodes[0].name, "nft list table inet trivet_mesh | grep 'not encrypted'")
    assert "packets 0 " in dropped


def test_mesh_costs_less_than_twice_the_cpu_time(lab: LabState, without: dict[str, float]) -> None:
    with_mesh = cost(lab)
    ratios = {f"{name}_ratio": round(with_mesh[name] / without[name], 2) for name in with_mesh}
    baseline = {f"{name}_without": value for name, value in without.items()}
    save_results(
        ResultKind.MESH, {**baseline, **{f"{name}_with": value for name, value in with_mesh.items()}, **ratios}
    )
    assert ratios["cpu_ms_per_request_ratio"] < 2


def test_keys_are_rotated_under_load(lab: LabState) -> None:
    keys = "wg show trivet0 public-key; wg show trivet0 peers"
    old = set(on(lab.nodes[0].name, keys).split())
    environment = load_environment(lab.name)
    content = read_vault(path := secrets_file(environment))
    del content["trivet_secrets"]["mesh_secret"]
    write_vault(path, content)
    under_load("new keys of the mesh", lab, lambda: trivet("converge", lab.name, timeout=1800))
    new = set(on(lab.nodes[0].name, keys).split())
    assert len(new) == len(lab.nodes) and not new & old
    assert healthy(lab.name)


def test_status_reports_a_stopped_mesh(lab: LabState) -> None:
    last = lab.nodes[-1].name
    on(last, "systemctl stop trivet-mesh")
    try:
        status = subprocess.run(["trivet", "status", lab.name], capture_output=True, text=True, timeout=120)
        assert status.returncode != 0 and "trivet-mesh" in status.stdout
    finally:
        on(last, "systemctl start trivet-mesh")
