# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for the gateway: exactly one node holds each address, or the balancer checks every node."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, join_names
from trivet.node.health.facts import NodeFacts
from trivet.node.health.findings import Finding, State
from trivet.node.services.gateway.certificate import ExpiryWarning, check_expiry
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
    members = {name for name, _ in cluster.members()}
    for node, facts in cluster.machines():
        yield from (
            _check_service_node(cluster, node, facts) if node in members else _check_web_node(cluster, node, facts)
        )
        yield from _check_configuration_loaded(cluster, node, facts)
    for address in cluster.expectation.gateways:
        yield from _check_address(cluster, address)
    yield from _check_certificates(cluster)


def _check_service_node(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    gateway = facts.of(GatewayFacts)
    units = {"haproxy": gateway.haproxy}
    if cluster.expectation.gateways:
        units["keepalived"] = gateway.keepalived
    first = "keepalived" if cluster.expectation.gateways else "haproxy"
    if unresponsive := cluster.unresponsive_finding(SERVICE, node, gateway, first, units[first]):
        yield unresponsive
        return
    for unit, state in units.items():
        if finding := cluster.unit(SERVICE, node, unit, state):
            yield finding
    if cluster.expectation.gateways and gateway.keepalived_error is not None:
        reason = f"keepalived is running but hung: {gateway.keepalived_error}"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, "systemctl restart keepalived"))
    yield from _check_runtime_api(cluster, node, facts)
    yield from _check_balancer(cluster, node, facts.of(ProxiesFacts))
    if gateway.handover and not gateway.forwards:
        command = cluster.on(node, "trivet-agent gateway clear all")
        reason = "connections to a gateway address are being forwarded to another node"
        yield Finding(SERVICE, node, State.BUSY, reason, f"if no rollout is running: {command}")
    for address, flag in gateway.forwards.items():
        effect = f"connections to {address} are forwarded to another node"
        yield Finding(SERVICE, node, State.BUSY, *cluster.describe_flag(flag, effect))
    for address, flag in gateway.releases.items():
        yield Finding(SERVICE, node, State.BUSY, *cluster.describe_flag(flag, f"made ineligible for {address}"))


def _check_balancer(cluster: Cluster, node: str, proxy: ProxiesFacts) -> Iterator[Finding]:
    """Report missing balancer checks: it is down, lacks the node, is blocked, or would not detect a node failure."""
    limit = cluster.expectation.checked_within_seconds
    unchecked_seconds = proxy.uptime_seconds if proxy.checked_seconds is None else proxy.checked_seconds
    if limit is not None and proxy.error is None and unchecked_seconds > limit:
        page = f"{BALANCER_HEALTH_PAGE.default} on port {BALANCER_HEALTH_PORT.default}"
        command = (
            "check the balancer's targets and health checks, and trivet_balancer_networks: docs/how-to/balancer.md"
        )
        yield Finding(
            SERVICE, node, State.BROKEN, f"no balancer has requested {page} for {unchecked_seconds} s", command
        )


def _check_web_node(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    """Check only HAProxy, through which the application reaches the services. A web node has no gateway address."""
    gateway = facts.of(GatewayFacts)
    if gateway.error is not None:
        yield Finding(SERVICE, node, State.UNKNOWN, f"not responding: {gateway.error}", cluster.logs(node, "haproxy"))
    elif finding := cluster.unit(SERVICE, node, "haproxy", gateway.haproxy):
        yield finding
    yield from _check_runtime_api(cluster, node, facts)


def _check_runtime_api(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    if facts.of(GatewayFacts).haproxy == "active" and facts.of(ProxiesFacts).error is not None:
        reason = f"HAProxy is running, but its state cannot be read: {facts.of(ProxiesFacts).error}"
        yield Finding(SERVICE, node, State.UNKNOWN, reason, cluster.logs(node, "haproxy"))


def _check_configuration_loaded(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    """Note an HAProxy that has not loaded its changed configuration, unless a pending marker already reports it."""
    marked = any(item.service == "haproxy" for item in facts.host.pending)
    proxy = facts.of(ProxiesFacts)
    if proxy.error is None and proxy.older_seconds and not marked:
        reason = f"HAProxy has not loaded {HAPROXY_FILE.default}, modified {proxy.older_seconds:.0f} s after it started"
        yield Finding(SERVICE, node, State.HEALTHY, reason, f"trivet converge {cluster.expectation.argument}")


def _check_address(cluster: Cluster, address: str) -> Iterator[Finding]:
    holders = gateway_holders(dict(cluster.members())).get(address, ())
    gateways = [facts.of(GatewayFacts) for _, facts in cluster.members()]
    home = cluster.expectation.home_of(address)
    if len(holders) == 1:
        if home is not None and holders[0] != home:
            yield Finding(SERVICE, None, State.HEALTHY, f"{address} of {home} is held by {holders[0]}")
        return
    if any(gateway.handover for gateway in gateways):
        state, command = State.BUSY, None
    elif not holders and any(gateway.error is not None for gateway in gateways):
        state, command = State.UNKNOWN, None
    else:
        state = State.BROKEN
        command = cluster.logs(holders[0] if holders else home or cluster.expectation.nodes[0].name, "keepalived")
    if holders:
        reason = f"{address} is held by {len(holders)} nodes at once: {join_names(holders)}"
    else:
        reason = f"{address} is not held by any reachable node"
    yield Finding(SERVICE, None, state, reason, command)


def _check_certificates(cluster: Cluster) -> Iterator[Finding]:
    """Report an upcoming expiry as a note: a problem would block the rollout that renews a self-signed certificate."""
    days, by_acme = cluster.terms[CERTIFICATE_RENEWAL_DAYS], cluster.terms[acme.ENABLED]
    warnings: dict[ExpiryWarning, list[str]] = {}
    for node, facts in cluster.members():
        if warning := check_expiry(facts.of(ProxiesFacts).certificate, facts.host.clock, days, by_acme=by_acme):
            warnings.setdefault(warning, []).append(node)
    for warning, nodes in warnings.items():
        state = State.BROKEN if warning.over else State.HEALTHY
        command = warning.command.format(environment=cluster.expectation.argument)
        yield Finding(SERVICE, None, state, f"{warning.reason} ({join_names(nodes)})", command)


RULES = Rules(findings)
