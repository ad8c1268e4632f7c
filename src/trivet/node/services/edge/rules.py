# SPDX-License-Identifier: GPL-3.0-or-later
"""An edge that is away is a note. It must not halt a change of the nodes."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules
from trivet.node.health.findings import Finding, State
from trivet.node.services.cache.facts import CacheFacts, edges_away


def findings(cluster: Cluster) -> Iterator[Finding]:
    """One for all of them."""
    if reason := edges_away([facts.of(CacheFacts) for _, facts in cluster.members()]):
        yield Finding("edge", None, State.HEALTHY, reason, f"trivet cache status {cluster.expectation.argument}")


RULES = Rules(findings)
