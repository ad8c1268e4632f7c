# SPDX-License-Identifier: GPL-3.0-or-later
"""The health of the guard. The gateway reports an HAProxy that does not respond."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules
from trivet.node.health.facts import NOT_COLLECTED
from trivet.node.health.findings import Finding, State
from trivet.node.services.guard.facts import GuardFacts
from trivet.node.services.proxy.facts import ProxiesFacts
from trivet.node.specs.guard import SPEC, UNIT

MAINTENANCE_REASON = "customers get the maintenance page"
"""Only a note here, because deploys and rollouts must be possible. ``trivet status`` reports it as busy."""


def findings(cluster: Cluster) -> Iterator[Finding]:
    # An older agent has no guard.
    nodes = {
        node: guard
        for node, facts in cluster.members()
        if (guard := facts.of(GuardFacts)).error != NOT_COLLECTED and not facts.of(ProxiesFacts).error
    }
    newest = max((guard.version or 0 for guard in nodes.values()), default=0)
    for node, guard in nodes.items():
        if guard.error is not None:
            yield Finding(SPEC.service, node, State.UNKNOWN, f"not responding: {guard.error}", cluster.logs(node, UNIT))
        # A converge installs the agent before the unit and the maps.
        elif (guard.version, guard.unit) != (None, "inactive") and (
            finding := cluster.unit(SPEC.service, node, UNIT, guard.unit)
        ):
            yield finding
        elif (guard.version or 0) != newest:
            reason = f"applies version {guard.version or 0} of the rules instead of {newest}"
            yield Finding(SPEC.service, node, State.HEALTHY, reason, cluster.logs(node, UNIT))
    if any(guard.maintenance for guard in nodes.values()):
        command = f"trivet guard remove {cluster.expectation.argument} maintenance"
        yield Finding(SPEC.service, None, State.HEALTHY, MAINTENANCE_REASON, command)


RULES = Rules(findings)
