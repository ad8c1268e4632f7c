# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr: one node is active, with all its cores, and the others are ready to take over."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, listed
from trivet.node.health.findings import Finding, State
from trivet.node.services.solr.facts import ACTIVE, LEAVING, STARTING, SolrFacts
from trivet.node.specs.solr import UNIT

SERVICE = "solr"


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Judge Solr on all nodes."""
    said = {node: facts.of(SolrFacts) for node, facts in cluster.members()}
    served = any(own.role == ACTIVE for own in said.values())
    for node, facts in cluster.members():
        own, logs = said[node], cluster.logs(node, UNIT)
        if silent := cluster.silent(SERVICE, node, own, UNIT, facts.host.units.get(UNIT, "unknown")):
            yield silent
        elif own.failed_cores:
            yield Finding(SERVICE, node, State.BROKEN, f"cannot load the core {listed(own.failed_cores)}", logs)
        elif own.failure and not served:
            yield Finding(SERVICE, node, State.BROKEN, f"does not serve: {own.failure}", logs)
        elif own.role in (STARTING, LEAVING):
            yield Finding(SERVICE, node, State.BUSY, f"is {own.role}; requests wait", logs)
    if not served:
        yield Finding(SERVICE, None, State.BUSY, "no node is active; one that is not drained takes over")


RULES = Rules(findings)
