# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rule for edges. A missing edge is only a note, because it must not block a change to the nodes."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules
from trivet.node.health.findings import Finding, State
from trivet.node.services.cache.facts import CacheFacts, describe_missing_edges


def findings(cluster: Cluster) -> Iterator[Finding]:
    if reason := describe_missing_edges([facts.of(CacheFacts) for _, facts in cluster.members()]):
        yield Finding("edge", None, State.HEALTHY, reason, f"trivet cache status {cluster.expectation.argument}")


RULES = Rules(findings)
