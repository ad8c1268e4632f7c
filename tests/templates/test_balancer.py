# SPDX-License-Identifier: GPL-3.0-or-later
"""A real HAProxy and agent behind a load balancer: trusted sources and the health page."""

from __future__ import annotations

import http.client
import json
import socket
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest

from tests.templates.conftest import Environment
from tests.templates.edge import CLIENT as BALANCER
from tests.templates.edge import OTHER_CLIENT as STRANGER
from tests.templates.edge import UNVERIFIED, Answer, Node, Shop, ask, edge, ip, network, until
from trivet.changes.rollout.balancer import open_test_connections
from trivet.machines.lab import balancer_configuration
from trivet.model import Checks

SETTINGS: dict[str, Any] = {
    "trivet_gateway_mode": "balancer",
    "trivet_gateway_addresses": [],
    "trivet_balancer_addresses": ["203.0.113.10"],
    "trivet_balancer_networks": [BALANCER, "192.0.2.12/32"],
}
CUSTOMER = "198.51.100.7"
HEADERS = {
    "none": b"",
    "v1": f"PROXY TCP4 {CUSTOMER} 203.0.113.10 4711 8000\r\n".encode(),
    "v2": b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c"
    + socket.inet_aton(CUSTOMER)
    + bytes([203, 0, 113, 10, 18, 103, 31, 64]),
    "v2 of a check": b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0",
}
SHOP = Shop()


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    with edge(tmp_path_factory.mktemp("balancer"), SHOP, ["agent"], acme_enabled=True, **SETTINGS) as cluster:
        cluster[0].start("trivet-agent")
        yield cluster


def through(node: Node, port: int, target: str, header: str = "v2", source: str = BALANCER) -> Answer:
    """Send a request as a load balancer does."""
    connection = http.client.HTTPConnection(node.address)
    plain = socket.create_connection((node.address, port), 30, (source, 0))
    plain.sendall(HEADERS[header])
    connection.sock = UNVERIFIED.wrap_socket(plain) if port == 10443 else plain
    return ask(connection, "GET", target, {"X-Forwarded-For": "10.0.0.1"})


def health(node: Node) -> int:
    return through(node, 10081, "/health").status


@pytest.mark.parametrize(("port", "header", "scheme"), [(10080, "v1", "http"), (10443, "v2", "https")])
def test_trusts_the_client_address_from_the_balancer(nodes: list[Node], port: int, header: str, scheme: str) -> None:
    seen = json.loads(through(nodes[0], port, "/", header).text)
    forwarded = seen["x-forwarded-for"], seen["x-forwarded-proto"], seen["x-forwarded-port"]
    assert forwarded == (CUSTOMER, scheme, str(port - 10000))


def test_rejects_proxy_headers_from_other_sources(nodes: list[Node]) -> None:
    with pytest.raises(ConnectionError):
        through(nodes[0], 10080, "/", source=STRANGER)
    assert through(nodes[0], 80, "/", "v1", source=STRANGER).status == 400
    assert json.loads(nodes[0].get("/", source=STRANGER).text)["x-forwarded-for"] == STRANGER


@pytest.mark.parametrize("header", HEADERS)
def test_the_health_page_answers_with_and_without_the_header(nodes: list[Node], header: str) -> None:
    assert through(nodes[0], 10081, "/health", header).status == 200
    assert through(nodes[0], 10081, "/", header).status == 404


def test_drained_node_reports_503_and_still_serves(nodes: list[Node]) -> None:
    node = nodes[0]
    assert "gateway" in node.agent("drain", "gateway", "--owner", "us", "--expires", "600")["drained"]
    until(lambda: health(node) == 503, 60)
    assert through(node, 10080, "/").status == 200 == health(nodes[1])
    assert node.agent("undrain", "all")["undrained"] == ["gateway"]
    until(lambda: health(node) == 200, 60)


def test_agent_counts_connections_from_the_lab_balancer(nodes: list[Node]) -> None:
    node, front = nodes[:2]
    front.write(
        "/tmp/front.cfg", balancer_configuration([node.address], Checks(1, 1, 1)).replace("bind :", "bind 127.0.0.1:")
    )
    front.kill("haproxy")
    front.start("front", "haproxy -db -f /tmp/front.cfg")
    try:
        until(lambda: front.uses("port_443") == 1, 60)
        before = node.agent("gateway", "balancer")
        with network(front.process):
            assert open_test_connections(["127.0.0.1"]) == {"80", "443"}
            assert open_test_connections(["127.0.0.2"]) == set()
        assert through(node, 80, "/", "none").status == 200
        after = node.agent("gateway", "balancer", "--wait", "20")
        assert {port: count - before["arrived"][port] for port, count in after["arrived"].items()} == {
            "80": 3,
            "443": 3,
        }
        assert after["connections"] == 0 and after["checked_seconds"] <= 10
        with socket.create_connection((node.address, 10080), 30, (BALANCER, 0)):
            assert node.agent("gateway", "balancer")["connections"] == 1
    finally:
        front.kill("front")
        front.start_proxy()


def test_haproxy_accepts_balancer_cache_and_cdn_on_one_node(nodes: list[Node], integration: Environment) -> None:
    cdn = {"haproxy_cdn_networks": ["198.51.100.0/24"], "haproxy_cdn_only": True}
    written = integration.written("haproxy", cache_enabled=True, **cdn, **SETTINGS)["/etc/haproxy/haproxy.cfg"]
    nodes[0].write("/tmp/one.cfg", written.content)
    checked = nodes[0].run("haproxy", "-c", "-f", "/tmp/one.cfg")
    assert checked.returncode == 0 and "WARNING" not in checked.stderr, checked.stderr


def test_without_web_servers_only_an_isolated_node_reports_503(nodes: list[Node]) -> None:
    node = nodes[2]
    SHOP.is_up = False
    until(lambda: through(node, 10080, "/").status == 503, 60)
    assert health(node) == 200 == through(node, 10080, "/.well-known/acme-challenge/token").status
    with network(node.process):
        ip(*(f"route add unreachable {other.address}" for other in nodes[:2]))
    until(lambda: health(node) == 503, 60)


def test_firewall_opens_the_ports_only_to_the_balancer(production: Environment) -> None:
    rules = production.written("base", **SETTINGS)["/etc/nftables.conf"]
    assert [line for line in rules.lines if "10080" in line] == [
        f"ip saddr {network} tcp dport {{ 10080, 10443, 10081 }} accept"
        for network in SETTINGS["trivet_balancer_networks"]
    ]
    own = rules.content.partition("include ")[0]
    subprocess.run(["unshare", "--net", "nft", "-f", "-"], input=own, text=True, check=True)


def test_gateway_mode_has_no_balancer_configuration(production: Environment) -> None:
    for role, file in (("base", "/etc/nftables.conf"), ("haproxy", "/etc/haproxy/haproxy.cfg")):
        assert not [line for line in production.written(role)[file].lines if "balancer" in line or "1008" in line]


def test_web_node_resolves_the_shop_to_the_balancer_and_has_no_balancer_port(scaled_out: Environment) -> None:
    web = next(name for name in scaled_out.hosts if name not in scaled_out.nodes)
    assert "203.0.113.10 shop.example" in scaled_out.written("base", web, **SETTINGS)["/etc/hosts"].lines
    assert "balancer" not in scaled_out.written("haproxy", web, **SETTINGS)["/etc/haproxy/haproxy.cfg"].content


@pytest.mark.parametrize(
    "wrong",
    [
        {},
        {"trivet_balancer_networks": []},
        {"trivet_balancer_networks": "192.0.2.0/24"},
        {"trivet_balancer_networks": ["0.0.0.0/0"]},
        {"trivet_balancer_networks": ["192.0.2.1 accept"]},
        {"trivet_balancer_addresses": ["2001:db8::1"]},
        {"trivet_gateway_addresses": ["192.0.2.21"]},
    ],
)
def test_the_role_refuses_bad_input_without_trivet(production: Environment, wrong: dict[str, Any]) -> None:
    fits = production.value("base", production.nodes[0], "__base_balancer_fits", **SETTINGS | wrong)
    assert fits is (not wrong)
