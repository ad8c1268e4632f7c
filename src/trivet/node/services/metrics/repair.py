# SPDX-License-Identifier: GPL-3.0-or-later
"""Symptoms of a failed recorder or metrics store, and of firing alert rules."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import TRANSIENT_CHECKS, Symptom, View, hung, stopped
from trivet.node.services.metrics.facts import MetricsFacts
from trivet.node.specs.metrics import ENABLED, RECORDER_UNIT, STORE_UNIT

SERVICE = "metrics"


def symptoms(view: View) -> Iterator[Symptom]:
    if not view.config.terms[ENABLED]:
        return
    metrics = view.own.of(MetricsFacts)
    yield from stopped(view, SERVICE, (RECORDER_UNIT, STORE_UNIT))
    yield from hung(view, SERVICE, (RECORDER_UNIT,), metrics.error, lambda _facts: True)
    hung_store = list(
        hung(view, SERVICE, (STORE_UNIT,), metrics.store_error, lambda _facts: True, 2 * TRANSIENT_CHECKS)
    )
    yield from hung_store
    if metrics.store_error and not hung_store and view.state(STORE_UNIT) == "active":
        yield Symptom(
            service=SERVICE,
            subject=STORE_UNIT,
            problem="fails",
            reason=metrics.store_error,
            looks=2 * TRANSIENT_CHECKS,
            next_command=f"ssh {view.config.address} journalctl -u {STORE_UNIT} -n 50 --no-pager",
        )
    # Use every reachable node's matches, because the reporting node's store may be new or down.
    working = (node_metrics for facts in view.heard.values() if not (node_metrics := facts.of(MetricsFacts)).error)
    firing = {
        match.rule: (match, command)
        for node_metrics in working
        for match, command in node_metrics.firing(view.config.label)
    }
    for match, command in firing.values():
        yield Symptom(
            service=SERVICE,
            subject="shop",
            problem=match.rule,
            reason=match.reason,
            looks=1,
            cluster_wide=True,
            next_command=command,
        )


REPAIR = Repair(symptoms=symptoms)
