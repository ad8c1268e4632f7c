# SPDX-License-Identifier: GPL-3.0-or-later
"""Findings about the server states and holds in each HAProxy."""

from __future__ import annotations

import re
from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, join_names
from trivet.node.health.findings import Finding, State
from trivet.node.services.proxy.facts import HOLD_SWITCHES, ProxiesFacts

_RISING = re.compile(r"DOWN \d+/\d+")
"""A server that is down but has passed some of the checks needed to come up."""
_EXPLAINED = ("down", "coming")
_PROBLEMS = {
    "missing": (State.BROKEN, "has no server for this node"),
    "maintenance": (State.BROKEN, "has this node in maintenance"),
    "down": (State.BROKEN, "reports this node as down"),
    "coming": (State.BUSY, "reports this node as coming up"),
    "drained": (State.BUSY, "is draining this node"),
}


def server_findings(
    cluster: Cluster, service: str, backends: tuple[str, ...], known: list[Finding]
) -> Iterator[Finding]:
    """Yield one finding per server and problem in these backends.

    Args:
        known: The service's existing findings. A server is expected to be down if its node has an unhealthy one.
    """
    unhealthy_nodes = {finding.node for finding in known if finding.state is not State.HEALTHY}
    # Only service nodes have the public frontend, which uses all nodes. Every node connects to the other services.
    public = service == "web"
    proxy_nodes = cluster.members() if public else cluster.machines()
    proxies = {node: facts.of(ProxiesFacts) for node, facts in proxy_nodes if facts.of(ProxiesFacts).error is None}
    absent = {item.name for item in cluster.expectation.machines if not item.in_service}
    for node, _ in cluster.machines() if public else cluster.members():
        if node in absent:
            continue
        for backend in backends:
            problems: dict[str, list[str]] = {}
            for proxy, facts in proxies.items():
                statuses = {item.server: item.status for item in facts.backend(backend)}
                problem = _problem(statuses.get(node))
                if problem is not None and not (problem in _EXPLAINED and node in unhealthy_nodes):
                    problems.setdefault(problem, []).append(proxy)
            for problem, seen_by in problems.items():
                state, description = _PROBLEMS[problem]
                by_drain = problem in ("drained", "maintenance") and cluster.drain(service, node) is not None
                reason = f"HAProxy on {join_names(seen_by)} {description} in {backend}"
                command = cluster.on(seen_by[0], "trivet-agent proxy states")
                yield Finding(service, node, State.BUSY if by_drain else state, reason, command, by_drain=by_drain)


def _problem(status: str | None) -> str | None:
    if status is None:
        return "missing"
    if status.startswith("MAINT"):
        return "maintenance"
    if status.startswith("DRAIN"):
        return "drained"
    if _RISING.match(status):
        return "coming"
    if status.startswith(("DOWN", "NOLB")):
        return "down"
    return None


def hold_findings(cluster: Cluster, service: str, backends: tuple[str, ...]) -> Iterator[Finding]:
    """Yield a finding for each held backend. A hold should last only for the duration of a switchover."""
    for node, facts in cluster.machines():
        for switch in facts.of(ProxiesFacts).backend(HOLD_SWITCHES):
            if switch.server in backends and switch.status.startswith("MAINT"):
                reason = f"HAProxy is holding new connections to {switch.server}"
                yield Finding(service, node, State.BUSY, reason, f"if no rollout is running: {cluster.clean_command}")
