# SPDX-License-Identifier: GPL-3.0-or-later
"""A failed renewal is only a note, because the certificate stays valid for weeks. The gateway reports its expiry."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules
from trivet.node.health.findings import Finding, State
from trivet.node.services.acme.facts import RETRY, AcmeFacts


def findings(cluster: Cluster) -> Iterator[Finding]:
    problems = {facts.of(AcmeFacts).complaint(facts.host.clock): node for node, facts in cluster.members()}
    for reason, node in problems.items():
        if reason:
            yield Finding("acme", node, State.HEALTHY, reason, cluster.on(node, RETRY))


RULES = Rules(findings)
