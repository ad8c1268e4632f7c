# SPDX-License-Identifier: GPL-3.0-or-later
"""The doctor's gateway address test in real networks: a switch, and a cloud-style router.

Each node is a network namespace. The test thread is the controller, in an isolated namespace.
"""

from __future__ import annotations

import json
import re
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from tests.templates.edge import CLIENT, ip, network, until
from tests.unit.environments import environment
from trivet.machines.doctor import Machine, address_test
from trivet.machines.doctor.gateway import GatewayRecommendation, recommend_gateway_mode
from trivet.machines.doctor.rules import Site
from trivet.machines.remote import RemoteResult
from trivet.model import Node

ADDRESS = environment().gateways[0]


class Network:
    """Fake ``Nodes`` that run commands in network namespaces instead of over SSH."""

    def __init__(self, processes: dict[str, int]) -> None:
        self.processes = processes

    def inside(self, name: str, *words: str) -> list[str]:
        return ["nsenter", f"--target={self.processes[name]}", "--net", *words]

    def send(self, node: Node, command: Sequence[str], source: str, timeout: float) -> RemoteResult:
        words = self.inside(node.name, sys.executable, *command[1:])
        result = subprocess.run(words, input=source, capture_output=True, text=True, timeout=timeout, check=False)
        return RemoteResult(node.name, result.returncode, result.stdout, result.stderr)

    def having(self) -> list[str]:
        """The nodes that have the address."""
        shown = {name: self.inside(name, "ip", "address", "show", "to", ADDRESS) for name in self.processes}
        return [name for name, words in shown.items() if subprocess.check_output(words)]

    def fit(self, count: int = 3, **seen: object) -> GatewayRecommendation:
        described = environment(count)
        bare = {node.name: Machine(addresses={"eth0": (f"{node.address}/24",)}) for node in described.nodes}
        site = Site(described, {name: replace(machine, **seen) for name, machine in bare.items()})  # type: ignore[arg-type]
        return recommend_gateway_mode(self, site)  # type: ignore[arg-type]


@contextmanager
def nodes(*, routed: bool = False) -> Iterator[Network]:
    """Create nodes on one switch, or each behind a router that answers ARP for its assigned addresses."""
    with network(), ExitStack() as stack:
        ip("link set lo up", "link add switch type bridge", "link set switch up")
        ip(f"address add {CLIENT}/{32 if routed else 24} dev switch")
        processes = {}
        for node in environment().nodes:
            words = ["unshare", "--net", "sh", "-c", "echo ready; exec cat"]
            machine = stack.enter_context(subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            assert machine.stdout and machine.stdout.readline() == b"ready\n"
            processes[node.name] = machine.pid
            ip(f"link add {node.name} up type veth peer name eth0 netns {machine.pid}")
            with network(machine.pid):
                ip("link set lo up", "link set eth0 up", f"address add {node.address}/24 dev eth0")
            ip(f"route add {node.address} dev {node.name}" if routed else f"link set {node.name} master switch")
            if routed:
                settings = (f"conf.{node.name}.proxy_arp=1", f"neigh.{node.name}.proxy_delay=0", "ip_forward=1")
                subprocess.run(["sysctl", "-qw", *(f"net.ipv4.{item}" for item in settings)], check=True)
        yield Network(processes)


def test_recommends_arp_on_a_switch_and_removes_the_address() -> None:
    with nodes() as cluster:
        assert cluster.fit() == GatewayRecommendation(
            "arp", f"{ADDRESS} on node-2 is reachable from node-3 and this machine"
        )
        assert cluster.having() == []


def test_recommends_a_balancer_behind_a_router() -> None:
    with nodes(routed=True) as cluster:
        fit = cluster.fit()
        assert cluster.having() == []
    (problem,) = fit.problems
    assert fit.mode == "balancer" and problem.stops
    assert f"{ADDRESS} on node-2 is unreachable from node-3 and this machine" in problem.reason
    assert "trivet_gateway_mode: balancer in inventories/test" in problem.next_command


def test_never_assigns_an_address_used_by_a_firewalled_machine() -> None:
    with nodes() as cluster:
        with network(cluster.processes["node-3"]):
            ip(f"address add {ADDRESS}/32 dev eth0")
            silent = "add table inet t; add chain inet t c { type filter hook input priority 0; policy drop; }"
            subprocess.run(["nft", silent], check=True)
        watch = cluster.inside("node-1", "ip", "-4", "monitor", "address")
        with subprocess.Popen(watch, stdout=subprocess.PIPE) as changes:
            fit = cluster.fit(count=1)
            changes.terminate()
            assert changes.communicate()[0] == b""
    (problem,) = fit.problems
    assert fit.mode is None and problem.stops and "answers ARP for it" in problem.reason


def test_assigns_no_address_after_a_converge() -> None:
    with nodes(routed=True) as cluster:
        cluster.send = None  # type: ignore[assignment,method-assign]
        fit = cluster.fit(is_set_up=True)
    assert fit.mode is None and "is unreachable from this machine" in fit.reason


@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGKILL])
def test_address_is_removed_on_exit_or_expires(number: signal.Signals) -> None:
    arguments = {"address": ADDRESS, "interface": "eth0", "own": "192.0.2.12", "port": 80, "word": "word"}
    with nodes() as cluster:
        words = cluster.inside(
            "node-2", sys.executable, "-I", "-S", str(Path(address_test.__file__)), "lend", json.dumps(arguments)
        )
        with subprocess.Popen(words) as program:
            until(lambda: address_test.sends_token(ADDRESS, 80, "word"), 60)
            program.send_signal(number)
        shown = subprocess.check_output(cluster.inside("node-2", "ip", "address", "show", "to", ADDRESS), text=True)
    lifetimes = re.findall(r"valid_lft (\w+)", shown)
    assert set(lifetimes) <= ({f"{left}sec" for left in range(5)} if number is signal.SIGKILL else set())
