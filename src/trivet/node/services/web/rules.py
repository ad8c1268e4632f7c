# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for nginx and PHP-FPM: a real page must load, directly and through HAProxy."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import TRANSITIONAL_STATES, Cluster, Rules, join_names
from trivet.node.health.facts import NodeFacts
from trivet.node.health.findings import Finding, State
from trivet.node.services.application.facts import ApplicationFacts
from trivet.node.services.proxy.findings import server_findings
from trivet.node.services.web.facts import Page, WebFacts

SERVICE = "web"
PROXIED_ROUTE = "the local HAProxy"


def findings(cluster: Cluster) -> Iterator[Finding]:
    members = {name for name, _ in cluster.members()}
    node_findings = [
        item
        for node, facts in cluster.machines()
        for item in _check_node(cluster, node, facts, proxied=node in members)
    ]
    yield from node_findings
    yield from _out_of_service(cluster)
    yield from _check_all_drained(cluster)
    yield from server_findings(cluster, SERVICE, ("web",), node_findings)


def _out_of_service(cluster: Cluster) -> Iterator[Finding]:
    """Report web nodes that are being added or removed, or whose scaling run was killed."""
    for node in cluster.expectation.web_nodes:
        if not node.in_service:
            reason = f"{node.name} is not in service: it is being added or removed"
            command = "repeat the trivet web scale-out or scale-in command; see trivet web scale-out --help"
            yield Finding(SERVICE, node.name, State.BUSY, reason, command, by_drain=True)


def _check_all_drained(cluster: Cluster) -> Iterator[Finding]:
    """Report an outage if every reachable node is drained. A partial drain is only work in progress."""
    in_service = {node.name for node in cluster.expectation.machines if node.in_service}
    reachable = [name for name, _ in cluster.machines() if name in in_service]
    if not reachable or any(cluster.drain(SERVICE, name) is None for name in reachable):
        return
    where = (
        "everywhere"
        if len(reachable) == len(in_service)
        else f"on {join_names(reachable)}, and no other node is reachable"
    )
    reason = f"no node serves the shop: web is drained {where}"
    yield Finding(SERVICE, None, State.BROKEN, reason, cluster.clean_command, by_drain=True)


def _check_node(cluster: Cluster, node: str, facts: NodeFacts, *, proxied: bool) -> Iterator[Finding]:
    web = facts.of(WebFacts)
    if unresponsive := cluster.unresponsive_finding(SERVICE, node, web, "nginx", web.nginx):
        yield unresponsive
        return
    for unit, state in (("nginx", web.nginx), ("php*-fpm", web.php_fpm)):
        if finding := cluster.unit(SERVICE, node, unit, state):
            yield finding
    # The direct request may fail during a reload. The proxied one must not, because HAProxy then uses another node.
    if not {web.nginx, web.php_fpm} & set(TRANSITIONAL_STATES):
        yield from _check_page(cluster, node, facts, "the local nginx", web.direct, "nginx")
    if proxied:
        yield from _check_page(cluster, node, facts, PROXIED_ROUTE, web.proxied, "haproxy")


def _check_page(cluster: Cluster, node: str, facts: NodeFacts, route: str, page: Page, unit: str) -> Iterator[Finding]:
    """Report any status but 200 as broken, or as busy if a change announced it. No response is always broken."""
    if page.status == 200:
        return
    announced = facts.host.announced
    if page.status and announced is not None:
        reason = f"the page through {route} returns {page.status}, as announced by {announced.owner}"
        yield Finding(SERVICE, node, State.BUSY, reason, cluster.logs(node, unit))
        return
    application = facts.of(ApplicationFacts)
    if cluster.expectation.served_by_release and application.asked and application.recorded is None:
        command = f"trivet deploy {cluster.expectation.argument} DIR"
        yield Finding(SERVICE, node, State.BROKEN, "no application has been deployed yet", command)
        return
    outcome = f"returns {page.status}" if page.status else f"does not load: {page.error or 'no response'}"
    reason = f"the page through {route} {outcome}"
    yield Finding(SERVICE, node, State.BROKEN, reason, cluster.logs(node, unit), late=page.late)


RULES = Rules(findings)
