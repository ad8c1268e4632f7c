# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for Solr: one active node with all cores loaded, and the others on standby."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, join_names
from trivet.node.health.findings import Finding, State
from trivet.node.services.solr.facts import ACTIVE, LEAVING, STARTING, SolrFacts
from trivet.node.specs.solr import UNIT

SERVICE = "solr"


def findings(cluster: Cluster) -> Iterator[Finding]:
    by_node = {node: facts.of(SolrFacts) for node, facts in cluster.members()}
    any_active = any(solr.role == ACTIVE for solr in by_node.values())
    for node, facts in cluster.members():
        solr, logs = by_node[node], cluster.logs(node, UNIT)
        if unreachable := cluster.unresponsive_finding(
            SERVICE, node, solr, UNIT, facts.host.units.get(UNIT, "unknown")
        ):
            yield unreachable
        elif solr.failed_cores:
            yield Finding(SERVICE, node, State.BROKEN, f"cannot load the core {join_names(solr.failed_cores)}", logs)
        elif solr.failure and not any_active:
            yield Finding(SERVICE, node, State.BROKEN, f"is not serving: {solr.failure}", logs)
        elif solr.role in (STARTING, LEAVING):
            yield Finding(SERVICE, node, State.BUSY, f"is {solr.role}; requests are on hold", logs)
    if not any_active:
        yield Finding(SERVICE, None, State.BUSY, "no node is active; a node that is not drained will take over")


RULES = Rules(findings)
