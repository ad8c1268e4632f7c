# SPDX-License-Identifier: GPL-3.0-or-later
"""The page cache: every Varnish is used, and hears of every purge."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, listed
from trivet.node.health.facts import NodeFacts
from trivet.node.health.findings import Finding, State
from trivet.node.services.cache.facts import CacheFacts
from trivet.node.services.proxy.findings import server_findings
from trivet.node.specs.cache import BACKEND, RELAY_UNIT, VARNISH_UNIT

SERVICE = "cache"


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Judge the caches of all nodes."""
    own = [item for node, facts in cluster.members() for item in _of_node(cluster, node, facts)]
    yield from own
    yield from server_findings(cluster, SERVICE, (BACKEND.name,), own)
    if not all(facts.of(CacheFacts).release_purges for _, facts in cluster.members()):
        reason = "no page is kept: the release that serves was deployed without the cache"
        yield Finding(SERVICE, None, State.HEALTHY, reason, f"trivet redeploy {cluster.expectation.argument}")


def _of_node(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    cache = facts.of(CacheFacts)
    for unit, said in ((VARNISH_UNIT, cache), (RELAY_UNIT, cache.relay)):
        if silent := cluster.silent(SERVICE, node, said, unit, facts.host.units.get(unit, "unknown")):
            yield silent
    if cache.cdn_failure:
        yield Finding(SERVICE, node, State.HEALTHY, cache.cdn_failure, cluster.logs(node, RELAY_UNIT))
    if not cache.current:
        reason = f"keeps no page, since it hears no purges from {listed(cache.unheard)}"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.logs(node, RELAY_UNIT))


RULES = Rules(findings)
