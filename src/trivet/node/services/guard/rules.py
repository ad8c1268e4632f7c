# SPDX-License-Identifier: GPL-3.0-or-later
"""The health of the guard. The gateway reports an HAProxy that does not respond."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules
from trivet.node.health.findings import Finding, State
from trivet.node.services.guard.facts import GuardFacts
from trivet.node.specs.guard import SPEC, UNIT

MAINTENANCE_REASON = "customers get the maintenance page"
"""Only a note here, because deploys and rollouts must be possible. ``trivet status`` reports it as busy."""


def findings(cluster: Cluster) -> Iterator[Finding]:
    nodes = {node: guard for node, facts in cluster.members() if (guard := facts.of(GuardFacts)).version is not None}
    newest = max((guard.version or 0 for guard in nodes.values()), default=0)
    for node, guard in nodes.items():
        if finding := cluster.unit(SPEC.service, node, UNIT, guard.unit):
            yield finding
        if guard.version != newest:
            reason = f"applies version {guard.version} of the rules instead of {newest}"
            yield Finding(SPEC.service, node, State.HEALTHY, reason, cluster.logs(node, UNIT))
    if any(guard.maintenance for guard in nodes.values()):
        command = f"trivet guard remove {cluster.expectation.argument} maintenance"
        yield Finding(SPEC.service, None, State.HEALTHY, MAINTENANCE_REASON, command)


RULES = Rules(findings)
