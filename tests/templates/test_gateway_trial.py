# SPDX-License-Identifier: GPL-3.0-or-later
"""The doctor lends a gateway address in real networks: a switch, and a router such as clouds have.

Each node is a network namespace. The thread of the tests is the controller, in one from which no way leads out.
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
    """Nodes that run what SSH would bring them."""

    def __init__(self, processes: dict[str, int]) -> None:
        self.processes = processes

    def inside(self, name: str, *words: str) -> list[str]:
        return ["nsenter", f"--target={self.processes[name]}", "--net", *words]

    def send(self, node: Node, command: Sequence[str], source: str, timeout: float) -> RemoteResult:
        words = self.inside(node.name, sys.executable, *command[1:])
        done = subprocess.run(words, input=source, capture_output=True, text=True, timeout=timeout, check=False)
        return RemoteResult(node.name, done.returncode, done.stdout, done.stderr)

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
    """On one switch; or each behind a router that answers ARP for the addresses that it has given out."""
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


def test_on_a_switch_the_address_moves_and_is_gone_afterwards() -> None:
    with nodes() as made:
        assert made.fit() == GatewayRecommendation(
            "arp", f"{ADDRESS} on node-2 is reachable from node-3 and this machine"
        )
        assert made.having() == []


def test_behind_a_router_it_does_not_and_the_balancer_is_named() -> None:
    with nodes(routed=True) as made:
        fit = made.fit()
        assert made.having() == []
    (problem,) = fit.problems
    assert fit.mode == "balancer" and problem.stops
    assert f"{ADDRESS} on node-2 is unreachable from node-3 and this machine" in problem.reason
    assert "trivet_gateway_mode: balancer in inventories/test" in problem.next_command


def test_an_address_that_a_machine_has_behind_its_firewall_is_never_taken() -> None:
    with nodes() as made:
        with network(made.processes["node-3"]):
            ip(f"address add {ADDRESS}/32 dev eth0")
            silent = "add table inet t; add chain inet t c { type filter hook input priority 0; policy drop; }"
            subprocess.run(["nft", silent], check=True)
        watch = made.inside("node-1", "ip", "-4", "monitor", "address")
        with subprocess.Popen(watch, stdout=subprocess.PIPE) as changes:
            fit = made.fit(count=1)
            changes.terminate()
            assert changes.communicate()[0] == b""
    (problem,) = fit.problems
    assert fit.mode is None and problem.stops and "answers ARP for it" in problem.reason


def test_where_a_converge_has_been_no_address_is_lent() -> None:
    with nodes(routed=True) as made:
        made.send = None  # type: ignore[assignment,method-assign]
        fit = made.fit(is_set_up=True)
    assert fit.mode is None and "is unreachable from this machine" in fit.reason


@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGKILL])
def test_the_address_goes_with_its_program_or_by_the_kernels_clock(number: signal.Signals) -> None:
    asked = {"address": ADDRESS, "interface": "eth0", "own": "192.0.2.12", "port": 80, "word": "word"}
    with nodes() as made:
        words = made.inside(
            "node-2", sys.executable, "-I", "-S", str(Path(address_test.__file__)), "lend", json.dumps(asked)
        )
        with subprocess.Popen(words) as program:
            until(lambda: address_test.sends_token(ADDRESS, 80, "word"), 60)
            program.send_signal(number)
        shown = subprocess.check_output(made.inside("node-2", "ip", "address", "show", "to", ADDRESS), text=True)
    lifetimes = re.findall(r"valid_lft (\w+)", shown)
    assert set(lifetimes) <= ({f"{left}sec" for left in range(5)} if number is signal.SIGKILL else set())
