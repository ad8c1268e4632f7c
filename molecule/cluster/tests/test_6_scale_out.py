# SPDX-License-Identifier: GPL-3.0-or-later
"""Add and remove a web node under load without a failed request."""

from __future__ import annotations

import json
from typing import Any

import pytest
import testinfra
from testinfra.host import Host

from trivet import api
from trivet.api import measured
from trivet.changes.scaling import ScaleIn, ScaleOut
from trivet.machines.ansible import load_environment
from trivet.machines.lab import Lab, LabState
from trivet.model import Node
from trivet.node.common.wait import attempts, wait_until
from trivet.paths import state_directory

pytestmark = pytest.mark.long

RATE = 25.0
LEAST_REQUESTS = 1000
WAIT_SECONDS = 60.0


def requests_of(node: Host) -> int:
    """Count the probe's requests in a node's nginx log. Health and readiness checks bypass the load balancing."""
    log = node.check_output("cat /var/log/nginx/access.log")
    return sum('"trivet-probe"' in line for line in log.splitlines())


def test_scale_out_and_in_under_load(lab: LabState, nodes: list[Host]) -> None:
    environment = load_environment(lab.name)
    seen: dict[str, Any] = {}

    def work(listener: Any) -> None:
        ScaleOut(environment, 1, listener=listener).apply()
        grown = load_environment(lab.name)
        (web,) = grown.web_nodes
        seen["status"] = {node.name: node.state for node in Lab(lab.name).status().nodes}[web.name]
        seen["verdict"] = _settled_state(api.Environment(grown))
        seen["web only"] = _services(nodes, web)
        seen["served"] = _await_requests(nodes, web)
        ScaleIn(grown, 1, listener=listener).apply()

    report, _ = measured(environment, RATE, work, before=5.0, listener=print)
    (state_directory() / lab.name / "scale-out-report.json").write_text(json.dumps(report.to_json()))
    assert seen["status"] == "running"
    assert seen["verdict"] == "healthy"
    assert seen["web only"] == {"nginx": True, "mariadb": False, "redis-session": False, "glusterd": False}
    assert seen["served"] > 0, "HAProxy has never used the web node"
    assert report.total.failures == 0, report.failures
    assert report.total.requests >= LEAST_REQUESTS
    assert report.orders.verified
    assert report.orders.found == report.orders.acknowledged > 0


def test_nothing_of_the_web_node_is_left(lab: LabState, nodes: list[Host]) -> None:
    environment = load_environment(lab.name)
    assert environment.web_nodes == ()
    assert {node.name for node in Lab(lab.name).status().nodes} == {node.name for node in environment.nodes}
    assert not (lab.inventory / "web-nodes.yml").exists()
    address = lab.address(31)
    for node in nodes:
        for path in ("/etc/hosts", "/etc/nftables.conf", "/etc/haproxy/haproxy.cfg"):
            assert not node.file(path).contains(address), f"{node.backend.get_hostname()}: {path}"
    assert address not in nodes[0].check_output("gluster volume get shared auth.allow")
    accounts = nodes[0].check_output("mariadb -N -e \"SELECT Host FROM mysql.global_priv WHERE User = 'trivet_check'\"")
    assert address not in accounts.split()


def _settled_state(environment: api.Environment) -> str:
    """Return the state once it is healthy, or the last one. A scale-out may end while responses are still slow."""
    for _ in attempts(WAIT_SECONDS, 2.0):
        if (state := environment.status().state.value) == "healthy":
            break
    return state


def _host(nodes: list[Host], web: Node) -> Host:
    configuration = nodes[0].backend.ssh_config
    return testinfra.get_host(f"ssh://{web.address}?ssh_config={configuration}")


def _services(nodes: list[Host], web: Node) -> dict[str, bool]:
    host = _host(nodes, web)
    return {name: host.service(name).is_running for name in ("nginx", "mariadb", "redis-session", "glusterd")}


def _await_requests(nodes: list[Host], web: Node) -> int:
    """Count the client requests that the web node served. Its log is flushed every five seconds."""
    host = _host(nodes, web)
    wait_until(lambda: requests_of(host), WAIT_SECONDS, 2.0)
    return requests_of(host)
