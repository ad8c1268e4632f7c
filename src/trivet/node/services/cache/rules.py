# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for the page cache: every Varnish must be in service and receive every purge."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, join_names
from trivet.node.health.facts import NodeFacts
from trivet.node.health.findings import Finding, State
from trivet.node.services.cache.facts import CacheFacts
from trivet.node.services.proxy.findings import server_findings
from trivet.node.specs.cache import BACKEND, RELAY_UNIT, VARNISH_UNIT

SERVICE = "cache"


def findings(cluster: Cluster) -> Iterator[Finding]:
    node_findings = [item for node, facts in cluster.members() for item in _node_findings(cluster, node, facts)]
    yield from node_findings
    yield from server_findings(cluster, SERVICE, (BACKEND.name,), node_findings)
    if not all(facts.of(CacheFacts).release_purges for _, facts in cluster.members()):
        reason = "pages are not cached: the active release was deployed without the cache"
        yield Finding(SERVICE, None, State.HEALTHY, reason, f"trivet redeploy {cluster.expectation.argument}")


def _node_findings(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    cache = facts.of(CacheFacts)
    for unit, unit_facts in ((VARNISH_UNIT, cache), (RELAY_UNIT, cache.relay)):
        if finding := cluster.unresponsive_finding(
            SERVICE, node, unit_facts, unit, facts.host.units.get(unit, "unknown")
        ):
            yield finding
    if cache.cdn_failure:
        yield Finding(SERVICE, node, State.HEALTHY, cache.cdn_failure, cluster.logs(node, RELAY_UNIT))
    if not cache.current:
        reason = f"not caching pages: cannot receive purges from {join_names(cache.unheard)}"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.logs(node, RELAY_UNIT))


RULES = Rules(findings)
