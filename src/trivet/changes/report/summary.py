# SPDX-License-Identifier: GPL-3.0-or-later
"""Summarize a change as a few flat statistics for the stored results. Keys include their unit."""

from __future__ import annotations

from typing import Any

from trivet.changes.report.change import Change, Ending
from trivet.probe.report import ProbeReport


def summarize_change(change: Change, probe: ProbeReport) -> dict[str, Any]:
    seconds = {node: _step_seconds(change, node) for node in change.node_names}
    return {
        "change": change.kind,
        "from": change.size_before,
        "to": change.size_after,
        "outcome": change.outcome.value,
        **summarize_probe(probe),
        "seconds": None if change.seconds is None else round(change.seconds, 1),
        "node_seconds": {node: round(sum(steps.values()), 1) for node, steps in seconds.items()},
        "step_seconds": seconds,
    }


def summarize_probe(probe: ProbeReport) -> dict[str, Any]:
    """Return the statistics that the probe's clients observed."""
    stats: dict[str, Any] = {
        "rate_per_second": probe.rate,
        "requests": probe.total.requests,
        "failed": probe.total.failures,
        "failed_by_kind": probe.total.failures_by_kind,
        "longest_gap_seconds": probe.longest_gap.seconds,
    }
    if probe.orders is not None:
        stats["orders_acknowledged"] = probe.orders.acknowledged
        stats["orders_found"] = probe.orders.found
        stats["orders_verified"] = probe.orders.verified
    for phase, phase_stats in probe.phases.items():
        if phase_stats.requests:
            stats[f"p50_{phase}_ms"] = round(phase_stats.latency_ms.p50, 1)
            stats[f"p99_{phase}_ms"] = round(phase_stats.latency_ms.p99, 1)
    during = probe.phases.get("during", probe.total)
    return {**stats, "longest_ms": round(during.latency_ms.maximum, 1)}


def _step_seconds(change: Change, node: str) -> dict[str, float]:
    steps: dict[str, float] = {}
    for attempt in change.of(node):
        if attempt.ending is Ending.DONE and attempt.seconds is not None:
            steps[attempt.step] = round(steps.get(attempt.step, 0.0) + attempt.seconds, 1)
    return steps
