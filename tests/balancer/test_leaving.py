# SPDX-License-Identifier: GPL-3.0-or-later
"""Remove nodes from a real balancer and kill them. Uses only the rollout's waits, HAProxy and the agent; no lab."""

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
    """A stand-in for SSH and systemd."""

    def __init__(self, nodes: Sequence[Node]) -> None:
        self.environment = environment()
        self._nodes = nodes

    def agent(self, node: model.Node, *words: str, timeout: float) -> dict[str, Any]:
        return self._nodes[node.node_id - 1].agent(*words)

    def run(self, node: model.Node, words: Sequence[str], timeout: float) -> RemoteResult:
        assert words == ["systemctl", "reload", "haproxy"]
        result = self._nodes[node.node_id - 1].run("sh", "-c", "kill -USR2 $(cat /run/haproxy.pid)")
        return RemoteResult(node.name, result.returncode, result.stdout, result.stderr)


@contextmanager
def balancer(nodes: Sequence[Node]) -> Iterator[None]:
    """Run the lab's balancer configuration in the test network, with a node's HAProxy binary."""
    lines = balancer_configuration([node.address for node in nodes], CHECKS).splitlines(keepends=True)
    nodes[0].write("/tmp/front.cfg", "".join(line for line in lines if "stats socket" not in line))
    with subprocess.Popen(["chroot", nodes[0].root, "haproxy", "-db", "-f", "/tmp/front.cfg"]) as process:
        try:
            yield
        finally:
            process.kill()


def test_each_node_leaves_is_killed_and_rejoins(tmp_path: Path) -> None:
    local = threading.local()

    def request(number: int) -> Answer:
        if number % 2:
            return ask(http.client.HTTPConnection(CLIENT, timeout=60), "POST", "/", {})
        local.connection = getattr(local, "connection", None) or http.client.HTTPConnection(CLIENT, timeout=60)
        local.connection.request("POST", "/", headers={"Host": DOMAIN})
        answer = local.connection.getresponse()
        return Answer(answer.status, answer.headers, answer.read().decode())

    with edge(tmp_path, Shop(), ["agent"], **SETTINGS) as nodes:
        for node in nodes:
            node.kill("haproxy")
            node.start("haproxy", WITH_MASTER)
            node.start("trivet-agent")
        until(lambda: all(node.uses("web") == 3 for node in nodes))
        agents = Agents(nodes)
        membership = BalancerMembership(agents, model.Balancer((CLIENT,), (CLIENT,), CHECKS), print)  # type: ignore[arg-type]
        with balancer(nodes):
            membership.check_others(agents.environment.nodes[0])
            with load(request, customers=2):
                for node, described in zip(nodes, agents.environment.nodes, strict=True):
                    membership.check_others(described)
                    node.agent("drain", "gateway", "--owner", "us", "--expires", "600")
                    membership.leave(described)
                    node.run("sh", "-c", "kill -TERM $(cat /run/haproxy.pid)").check_returncode()
                    until(lambda node=node: node.uses("web") == 0)  # type: ignore[misc]
                    node.kill("haproxy")
                    node.start("haproxy", WITH_MASTER)
                    node.agent("undrain", "gateway")
                    membership.wait_back(described)
