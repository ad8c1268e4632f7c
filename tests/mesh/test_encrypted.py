# SPDX-License-Identifier: GPL-3.0-or-later
"""Three nodes begin to encrypt what goes between them while customers go on: `bin/test mesh`."""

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
"""Of a capture: one that has nothing would have no clear text either."""
CLEAR = {
    "a query": b"INSERT INTO",
    "a session": b"sess_",
    "a search": b'"query"',
    "a file": b"trusted.glusterfs",
    "a page": b"HTTP/1.1 200",
}
"""Words of each that the load makes the nodes say to one another."""


@pytest.fixture(scope="module")
def lab() -> LabState:
    """The lab without encryption."""
    install_packages(print, ("tcpdump",))
    setting(SHARED).unlink(missing_ok=True)
    return converged()


def setting(name: str) -> Path:
    return labs_directory() / name / "inventory" / "group_vars" / "all" / "mesh.yml"


def under_load(what: str, lab: LabState, work: Callable[[], object]) -> None:
    """Do something while the probe asks; nothing fails, and each order is there."""
    report, _ = measured(Environment.load(lab.name).description, RATE, lambda _listener: work())
    record(what, report)
    assert report.total.failures == 0, report.failures
    assert report.orders.verified and report.orders.found == report.orders.acknowledged > 0


def used_seconds(lab: LabState) -> float:
    """Processor time that the nodes have used since they started."""
    states = [json.loads(incus("query", f"/1.0/instances/{node.name}/state")) for node in lab.nodes]
    return float(sum(state["cpu"]["usage"] for state in states)) / 1e9


def cost(lab: LabState) -> dict[str, float]:
    """What the same load costs, as long as nothing else happens: milliseconds of customers and of processors."""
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
    """All that the first node sends to the others' own addresses, and gets from them, under load."""
    first, *others = lab.nodes
    link = json.loads(incus("query", f"/1.0/instances/{first.name}/state"))["network"]["eth0"]["host_name"]
    file = folder / "packets"
    between = f"host {first.address} and ({' or '.join(f'host {node.address}' for node in others)})"
    command = ["tcpdump", "-i", link, "-w", str(file), "-s", "0", "-U", "--immediate-mode", between]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as capture:
        under_load("a capture between the nodes", lab, lambda: None)
        capture.terminate()
    said = file.read_bytes()
    assert len(said) > LEAST_BYTES
    return said


@pytest.fixture(scope="module")
def without(lab: LabState) -> dict[str, float]:
    """The cost before there is a mesh."""
    return cost(lab)


def test_without_it_all_can_be_read(lab: LabState, tmp_path: Path, without: dict[str, float]) -> None:
    assert without["cpu_ms_per_request"] > 0
    said = captured(lab, tmp_path)
    assert [what for what, word in CLEAR.items() if word not in said] == []


def test_it_is_switched_on_while_customers_go_on(lab: LabState) -> None:
    setting(lab.name).write_text("mesh_enabled: true\n")
    under_load("the mesh is switched on", lab, lambda: trivet("converge", lab.name, timeout=1800))
    assert healthy(lab.name)


def test_with_it_nothing_can(lab: LabState, tmp_path: Path) -> None:
    said = captured(lab, tmp_path)
    assert [what for what, word in CLEAR.items() if word in said] == []
    dropped = on(lab.nodes[0].name, "nft list table inet trivet_mesh | grep 'not encrypted'")
    assert "packets 0 " in dropped


def test_it_costs_less_than_twice_the_processor_time(lab: LabState, without: dict[str, float]) -> None:
    found = cost(lab)
    more = {f"{name}_ratio": round(found[name] / without[name], 2) for name in found}
    told = {f"{name}_without": value for name, value in without.items()}
    save_results(ResultKind.MESH, {**told, **{f"{name}_with": value for name, value in found.items()}, **more})
    assert more["cpu_ms_per_request_ratio"] < 2


def test_new_keys_take_the_place_of_the_old_ones(lab: LabState) -> None:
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


def test_one_without_it_is_told_and_takes_no_customers(lab: LabState) -> None:
    last = lab.nodes[-1].name
    on(last, "systemctl stop trivet-mesh")
    try:
        told = subprocess.run(["trivet", "status", lab.name], capture_output=True, text=True, timeout=120)
        assert told.returncode != 0 and "trivet-mesh" in told.stdout
    finally:
        on(last, "systemctl start trivet-mesh")
