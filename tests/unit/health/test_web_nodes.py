# SPDX-License-Identifier: GPL-3.0-or-later
"""Web nodes in the health report: only their own services are assessed, and they are not cluster members."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from tests.unit.agent_views import with_services
from tests.unit.health import clusters
from trivet.node.health.config import NodeConfig
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.external import NoAnswer, QueryTimeout
from trivet.node.health.facts import Drain, IdentityFacts, NodeFacts, Unreachable, by_name
from trivet.node.health.findings import State
from trivet.node.services.application.facts import ApplicationFacts
from trivet.node.services.files.collect import client_facts
from trivet.node.services.files.facts import FilesFacts
from trivet.node.services.gateway.facts import GatewayFacts
from trivet.node.services.proxy.facts import ProxiesFacts, ProxyServer
from trivet.node.services.web.facts import Page, WebFacts
from trivet.node.status.assess import HealthReport, assess
from trivet.node.status.collect import collect_node

WEB = "web-1"


def expected(in_service: bool = True) -> DesiredState:
    return clusters.expectation(web_nodes=(ExpectedNode(WEB, "10.0.0.31", in_service=in_service),))


def with_web(known: bool = True) -> clusters.Facts:
    """Return a healthy cluster with a web node that is in every public HAProxy."""
    facts = clusters.healthy()
    member = facts["node-2"]
    assert isinstance(member, NodeFacts)
    # Its HAProxy has no public frontend, but has the same service backends as the others.
    local = replace(
        member.of(ProxiesFacts),
        servers=tuple(item for item in member.of(ProxiesFacts).servers if item.backend != "web"),
    )
    if known:
        server = ProxyServer(backend="web", server=WEB, server_id=4, status="UP")
        for name in ("node-1", "node-2", "node-3"):
            servers = facts[name].of(ProxiesFacts).servers  # type: ignore[union-attr]
            facts[name] = clusters.change(facts[name], "proxies.servers", (*servers, server))
    marks = replace(member.of(FilesFacts), glusterd="inactive", peers=(), heal=(), replicas=0, volume_status="")
    facts[WEB] = NodeFacts(
        identity=IdentityFacts(environment="test", node_id=11),
        node=WEB,
        address="10.0.0.31",
        asked_at=clusters.NOW,
        answered_at=clusters.NOW + 2,
        services=by_name(
            replace(member.of(GatewayFacts), held=(), keepalived="inactive"),
            local,
            replace(member.of(WebFacts), proxied=Page()),
            member.of(ApplicationFacts),
            replace(marks, brick_online=False, self_heal_online=False),
        ),
        host=replace(member.host, hostname=WEB, drains={}, units={"trivet-agent": "active"}),
    )
    return facts


def assess_with(path: str, new: Any, *, node: str = WEB) -> HealthReport:
    facts = with_web()
    facts[node] = clusters.change(facts[node], path, new)
    return assess(expected(), facts)


def problems(report: HealthReport) -> list[tuple[str, str | None, State]]:
    return [(item.service, item.node, item.state) for item in report.problems]


def test_web_node_without_cluster_services_is_healthy() -> None:
    report = assess(expected(), with_web())
    assert problems(report) == []
    assert report.nodes == ("node-1", "node-2", "node-3", WEB)


def test_unreachable_web_node_is_reported_as_broken() -> None:
    facts = with_web()
    facts[WEB] = Unreachable("SSH: no route to host")
    report = assess(expected(), facts)
    assert problems(report) == [("host", WEB, State.BROKEN)]
    assert "web-1 is unreachable: SSH: no route to host" in report.problems[0].reason
    assert report.unreachable == (WEB,)
    assert report.of("web", WEB) is State.BROKEN


@pytest.mark.parametrize(
    ("path", "new", "service", "state"),
    [
        ("web.nginx", "failed", "web", State.BROKEN),
        ("web.php_fpm", "failed", "web", State.BROKEN),
        ("web.direct.status", 500, "web", State.BROKEN),
        ("gateway.haproxy", "failed", "gateway", State.BROKEN),
        ("proxies.error", "does not answer", "gateway", State.UNKNOWN),
        ("proxies.sticky_writer", "node-2", "database", State.BUSY),
        ("files.mounted", False, "files", State.BROKEN),
        ("files.writable", False, "files", State.BROKEN),
        ("files.error", "no answer", "files", State.UNKNOWN),
        ("host.memory_available_mib", 5, "host", State.BROKEN),
        ("host.package_lock", True, "host", State.BUSY),
        ("gateway.firewall", False, "host", State.BROKEN),
        ("host.units.trivet-agent", "inactive", "host", State.BROKEN),
    ],
)
def test_assesses_the_services_of_a_web_node(path: str, new: Any, service: str, state: State) -> None:
    assert (service, state) in [(found, how) for found, _, how in problems(assess_with(path, new))]


@pytest.mark.parametrize("path", ["gateway.keepalived", "files.glusterd", "database.error", "search.error"])
def test_ignores_services_that_a_web_node_lacks(path: str) -> None:
    assert problems(assess_with(path, "failed")) == []


def test_a_web_node_whose_haproxy_loses_its_writers_is_named() -> None:
    facts = with_web()
    web = facts[WEB]
    assert isinstance(web, NodeFacts)
    down = tuple(
        replace(item, status="DOWN") if item.backend in ("db_writer", "db_reader") else item
        for item in web.of(ProxiesFacts).servers
    )
    facts[WEB] = with_services(web, replace(web.of(ProxiesFacts), servers=down, sticky_writer=None))
    found = assess(expected(), facts).problems
    assert any(item.node == WEB and item.reason == "its HAProxy has no writer" for item in found)
    assert any("HAProxy on web-1 reports this node as down in db_writer" in item.reason for item in found)


def test_a_public_proxy_that_does_not_have_the_web_node_is_found() -> None:
    report = assess(expected(), with_web(known=False))
    assert [(item.node, item.state) for item in report.problems] == [(WEB, State.BROKEN)]
    assert "HAProxy on node-1, node-2, node-3 has no server for this node in web" in report.problems[0].reason


def test_web_node_being_added_is_busy_and_in_no_proxy() -> None:
    report = assess(expected(in_service=False), with_web(known=False))
    assert problems(report) == [("web", WEB, State.BUSY)]
    assert "is not in service" in report.problems[0].reason


@pytest.mark.parametrize(
    ("in_service", "drained", "down"), [(True, False, False), (True, True, True), (False, False, True)]
)
def test_a_web_node_can_serve_the_shop_alone(in_service: bool, drained: bool, down: bool) -> None:
    facts = with_web(known=in_service)
    flag = {"web": Drain(owner="alice", expires=clusters.NOW + 600)}
    for name in ("node-1", "node-2", "node-3", *((WEB,) if drained else ())):
        facts[name] = clusters.change(facts[name], "host.drains", flag)
    reasons = [item.reason for item in assess(expected(in_service), facts).problems]
    assert ("no node serves the shop: web is drained everywhere" in reasons) is down


def test_web_node_must_see_the_markers_of_the_members() -> None:
    report = assess_with("files.seen", {"node-1": clusters.NOW - 60, "node-2": clusters.NOW - 60})
    assert [item.reason for item in report.problems] == ["a write from node-3 is not visible on web-1"]


def test_web_node_collects_only_its_own_services() -> None:
    members = [{"name": f"node-{n}", "id": n, "address": clusters.address(n)} for n in (1, 2, 3)]
    data = {"environment": "test", "name": WEB, "id": 11, "address": "127.0.0.1", "interface": "lo", "nodes": members}
    assert NodeConfig.from_mapping(data).web_only
    assert not NodeConfig.from_mapping(data | {"name": "node-2"}).web_only
    gathered = collect_node(data)
    assert not {"database", "redis", "search"} & gathered.keys()
    assert {"web", "files", "proxies", "gateway", "host"} <= gathered.keys()


def test_hung_mount_is_not_healthy() -> None:
    facts = client_facts({"files: mount": QueryTimeout("no answer in 4.5 s")})
    assert facts.mount_timed_out and not client_facts({"files: mount": NoAnswer("ValueError")}).mount_timed_out
    assert (facts.mounted, facts.writable, facts.mount_error) == (True, False, "no answer in 4.5 s")
    assert client_facts({"files: mount": FilesFacts(mounted=True, writable=True)}).writable
