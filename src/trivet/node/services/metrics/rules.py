# SPDX-License-Identifier: GPL-3.0-or-later
"""Metrics keep no customer waiting, and must not keep a change from being made: what is wrong is a note."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import NOT_RUNNING, Cluster, Rules
from trivet.node.health.findings import Finding, State
from trivet.node.services.metrics.facts import MetricsFacts
from trivet.node.specs.metrics import RECORDER_UNIT, STORE_UNIT

SERVICE = "metrics"


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Machines that record nothing, and each rule that fires, once."""
    firing = {}
    for node, facts in cluster.machines():
        own, state = facts.of(MetricsFacts), facts.host.units.get(RECORDER_UNIT)
        if own.error or state in NOT_RUNNING:
            reason = f"records nothing: {own.error or f'{RECORDER_UNIT} is {state}'}"
            yield Finding(SERVICE, node, State.HEALTHY, reason, cluster.logs(node, RECORDER_UNIT))
            continue
        if own.store_error:
            yield Finding(SERVICE, node, State.HEALTHY, own.store_error, cluster.logs(node, STORE_UNIT))
        if own.export_error:
            yield Finding(SERVICE, node, State.HEALTHY, own.export_error)
        for match, command in own.firing(cluster.expectation.argument):
            firing[match.rule] = Finding(SERVICE, None, State.HEALTHY, match.reason, command)
    yield from firing.values()


RULES = Rules(findings)
