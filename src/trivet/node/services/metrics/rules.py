# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for metrics. Problems are notes, because they affect no customer and must not block a change."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import NOT_RUNNING, Cluster, Rules
from trivet.node.health.findings import Finding, State
from trivet.node.services.metrics.facts import MetricsFacts
from trivet.node.specs.metrics import RECORDER_UNIT, STORE_UNIT

SERVICE = "metrics"


def findings(cluster: Cluster) -> Iterator[Finding]:
    firing = {}
    for node, facts in cluster.machines():
        metrics, state = facts.of(MetricsFacts), facts.host.units.get(RECORDER_UNIT)
        if metrics.error or state in NOT_RUNNING:
            reason = f"not recording metrics: {metrics.error or f'{RECORDER_UNIT} is {state}'}"
            yield Finding(SERVICE, node, State.HEALTHY, reason, cluster.logs(node, RECORDER_UNIT))
            continue
        if metrics.store_error:
            yield Finding(SERVICE, node, State.HEALTHY, metrics.store_error, cluster.logs(node, STORE_UNIT))
        if metrics.export_error:
            yield Finding(SERVICE, node, State.HEALTHY, metrics.export_error)
        for match, command in metrics.firing(cluster.expectation.argument):
            firing[match.rule] = Finding(SERVICE, None, State.HEALTHY, match.reason, command)
    yield from firing.values()


RULES = Rules(findings)
