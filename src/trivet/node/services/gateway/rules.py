# SPDX-License-Identifier: GPL-3.0-or-later
"""Gateway: every gateway address is answered by exactly one node, or the balancer checks every node."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, listed
from trivet.node.health.facts import NodeFacts
from trivet.node.health.findings import Finding, State
from trivet.node.services.gateway.certificate import Ending, ending
from trivet.node.services.gateway.facts import GatewayFacts
from trivet.node.services.gateway.roles import gateway_holders
from trivet.node.services.proxy.facts import ProxiesFacts
from trivet.node.specs import acme
from trivet.node.specs.gateway import (
    BALANCER_HEALTH_PAGE,
    BALANCER_HEALTH_PORT,
    CERTIFICATE_RENEWAL_DAYS,
    HAPROXY_FILE,
)

SERVICE = "gateway"


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Judge the gateways of all nodes."""
    members = {name for name, _ in cluster.members()}
    for node, facts in cluster.machines():
        yield from _of_node(cluster, node, facts) if node in members else _of_web_node(cluster, node, facts)
        yield from _of_old_proxy(cluster, node, facts)
    for address in cluster.expectation.gateways:
        yield from _of_address(cluster, address)
    yield from _of_certificates(cluster)


def _of_node(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    gateway = facts.of(GatewayFacts)
    units = {"haproxy": gateway.haproxy}
    if cluster.expectation.gateways:
        units["keepalived"] = gateway.keepalived
    first = "keepalived" if cluster.expectation.gateways else "haproxy"
    if silent := cluster.silent(SERVICE, node, gateway, first, units[first]):
        yield silent
        return
    for unit, state in units.items():
        if found := cluster.unit(SERVICE, node, unit, state):
            yield found
    if cluster.expectation.gateways and gateway.keepalived_error is not None:
        reason = f"keepalived is alive and does not turn: {gateway.keepalived_error}"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, "systemctl restart keepalived"))
    yield from _of_silence(cluster, node, facts)
    yield from _of_checks(cluster, node, facts.of(ProxiesFacts))
    if gateway.handover and not gateway.forwards:
        command = cluster.on(node, "trivet-agent gateway clear all")
        reason = "connections to a gateway address are being handed to another node"
        yield Finding(SERVICE, node, State.BUSY, reason, f"if no rotation runs: {command}")
    for address, flag in gateway.forwards.items():
        reason, next_command = cluster.flag_words(flag, f"connections to {address} are handed to another node")
        yield Finding(SERVICE, node, State.BUSY, reason, next_command)
    for address, flag in gateway.releases.items():
        reason, next_command = cluster.flag_words(flag, f"kept from taking {address}")
        yield Finding(SERVICE, node, State.BUSY, reason, next_command)


def _of_checks(cluster: Cluster, node: str, proxy: ProxiesFacts) -> Iterator[Finding]:
    """A balancer that does not ask is down, does not have the node, is not let in, or would not notice its loss."""
    limit = cluster.expectation.checked_within_seconds
    unasked = proxy.uptime_seconds if proxy.checked_seconds is None else proxy.checked_seconds
    if limit is not None and proxy.error is None and unasked > limit:
        page = f"{BALANCER_HEALTH_PAGE.default} on port {BALANCER_HEALTH_PORT.default}"
        command = "look at the balancer's targets and checks, and at trivet_balancer_networks: docs/how-to/balancer.md"
        yield Finding(SERVICE, node, State.BROKEN, f"no balancer has asked {page} for {unasked} s", command)


def _of_web_node(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    """A web node has no gateway address; its HAProxy is the application's way to the services."""
    gateway = facts.of(GatewayFacts)
    if gateway.error is not None:
        yield Finding(SERVICE, node, State.UNKNOWN, f"no answer: {gateway.error}", cluster.logs(node, "haproxy"))
    elif found := cluster.unit(SERVICE, node, "haproxy", gateway.haproxy):
        yield found
    yield from _of_silence(cluster, node, facts)


def _of_silence(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    if facts.of(GatewayFacts).haproxy == "active" and facts.of(ProxiesFacts).error is not None:
        reason = f"HAProxy runs, but does not say what it does: {facts.of(ProxiesFacts).error}"
        yield Finding(SERVICE, node, State.UNKNOWN, reason, cluster.logs(node, "haproxy"))


def _of_old_proxy(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    """A HAProxy that has not read its file, by whatever way that was written; where a mark says so that is told."""
    marked = any(item.service == "haproxy" for item in facts.host.pending)
    proxy = facts.of(ProxiesFacts)
    if proxy.error is None and proxy.older_seconds and not marked:
        reason = f"its HAProxy is {proxy.older_seconds:.0f} s older than {HAPROXY_FILE.default} and has not read it"
        yield Finding(SERVICE, node, State.HEALTHY, reason, f"trivet converge {cluster.expectation.argument}")


def _of_address(cluster: Cluster, address: str) -> Iterator[Finding]:
    holders = gateway_holders(dict(cluster.members())).get(address, ())
    gateways = {node: facts.of(GatewayFacts) for node, facts in cluster.members()}
    home = cluster.expectation.home_of(address)
    if len(holders) == 1:
        if home is not None and holders[0] != home:
            yield Finding(SERVICE, None, State.HEALTHY, f"{address} of {home} is held by {holders[0]}")
        return
    if _moving(gateways):
        state, command = State.BUSY, None
    elif not holders and any(gateway.error is not None for gateway in gateways.values()):
        state, command = State.UNKNOWN, None
    else:
        state = State.BROKEN
        command = cluster.logs(holders[0] if holders else home or cluster.expectation.nodes[0].name, "keepalived")
    if holders:
        reason = f"{address} is held by {len(holders)} nodes at once: {listed(holders)}"
    else:
        reason = f"{address} is held by no node that answers"
    yield Finding(SERVICE, None, state, reason, command)


def _of_certificates(cluster: Cluster) -> Iterator[Finding]:
    """A note while there is time: a rotation is not begun on what is wrong, and renews a self-signed one."""
    days, by_acme = cluster.terms[CERTIFICATE_RENEWAL_DAYS], cluster.terms[acme.ENABLED]
    endings: dict[Ending, list[str]] = {}
    for node, facts in cluster.members():
        if found := ending(facts.of(ProxiesFacts).certificate, facts.host.clock, days, by_acme=by_acme):
            endings.setdefault(found, []).append(node)
    for found, nodes in endings.items():
        state = State.BROKEN if found.over else State.HEALTHY
        command = found.command.format(environment=cluster.expectation.argument)
        yield Finding(SERVICE, None, state, f"{found.reason} ({listed(nodes)})", command)


def _moving(gateways: dict[str, GatewayFacts]) -> bool:
    return any(gateway.handover for gateway in gateways.values())


RULES = Rules(findings)
