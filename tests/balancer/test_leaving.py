# SPDX-License-Identifier: GPL-3.0-or-later
"""Nodes leave a real balancer and are killed, without a lab: the waits of a rotation, HAProxy and the agent alone."""

from __future__ import annotations

import http.client
import subprocess
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.templates.edge import CLIENT, DOMAIN, Answer, Node, Shop, ask, edge, load, until
from tests.templates.test_balancer import SETTINGS
from tests.unit.environments import environment
from trivet import model
from trivet.changes.rollout.balancer import BalancerMembership
from trivet.machines.lab import balancer_configuration
from trivet.machines.remote import RemoteResult

CHECKS = model.Checks(3, 3, 5)
WITH_MASTER = "haproxy -W -db -f /etc/haproxy/haproxy.cfg -p /run/haproxy.pid"


class Agents:
    """What SSH and systemd would do."""

    def __init__(self, nodes: Sequence[Node]) -> None:
        self.environment = environment()
        self._nodes = nodes

    def agent(self, node: model.Node, *words: str, timeout: float) -> dict[str, Any]:
        return self._nodes[node.node_id - 1].agent(*words)

    def run(self, node: model.Node, words: Sequence[str], timeout: float) -> RemoteResult:
        assert words == ["systemctl", "reload", "haproxy"]
        done = self._nodes[node.node_id - 1].run("sh", "-c", "kill -USR2 $(cat /run/haproxy.pid)")
        return RemoteResult(node.name, done.returncode, done.stdout, done.stderr)


@contextmanager
def balancer(nodes: Sequence[Node]) -> Iterator[None]:
    """The lab's, in the network of the tests, by the program of a node."""
    lines = balancer_configuration([node.address for node in nodes], CHECKS).splitlines(keepends=True)
    nodes[0].write("/tmp/front.cfg", "".join(line for line in lines if "stats socket" not in line))
    with subprocess.Popen(["chroot", nodes[0].root, "haproxy", "-db", "-f", "/tmp/front.cfg"]) as process:
        try:
            yield
        finally:
            process.kill()


def test_each_node_in_turn_leaves_is_killed_and_comes_back(tmp_path: Path) -> None:
    own = threading.local()

    def request(number: int) -> Answer:
        if number % 2:
            return ask(http.client.HTTPConnection(CLIENT, timeout=60), "POST", "/", {})
        own.kept = getattr(own, "kept", None) or http.client.HTTPConnection(CLIENT, timeout=60)
        own.kept.request("POST", "/", headers={"Host": DOMAIN})
        answer = own.kept.getresponse()
        return Answer(answer.status, answer.headers, answer.read().decode())

    with edge(tmp_path, Shop(), ["agent"], **SETTINGS) as nodes:
        for node in nodes:
            node.kill("haproxy")
            node.start("haproxy", WITH_MASTER)
            node.start("trivet-agent")
        until(lambda: all(node.uses("web") == 3 for node in nodes))
        agents = Agents(nodes)
        turn = BalancerMembership(agents, model.Balancer((CLIENT,), (CLIENT,), CHECKS), print)  # type: ignore[arg-type]
        with balancer(nodes):
            turn.check_others(agents.environment.nodes[0])
            with load(request, customers=2):
                for node, described in zip(nodes, agents.environment.nodes, strict=True):
                    turn.check_others(described)
                    node.agent("drain", "gateway", "--owner", "us", "--expires", "600")
                    turn.leave(described)
                    node.run("sh", "-c", "kill -TERM $(cat /run/haproxy.pid)").check_returncode()
                    until(lambda node=node: node.uses("web") == 0)  # type: ignore[misc]
                    node.kill("haproxy")
                    node.start("haproxy", WITH_MASTER)
                    node.agent("undrain", "gateway")
                    turn.wait_back(described)
