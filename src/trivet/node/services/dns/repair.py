# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect and repair a stopped or hung watcher or gdnsd. Dead addresses and provider errors are only reported."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from trivet.node.common.repair import LivenessCheck, Repair
from trivet.node.common.symptom import TRANSIENT_CHECKS, Symptom, View, hung, stopped
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.services.dns.collect import collect
from trivet.node.services.dns.facts import STATUS_COMMAND, DnsFacts
from trivet.node.specs.dns import ENABLED, GDNSD, PUBLISHER, SERVER_UNIT, WATCHER_UNIT


def symptoms(view: View) -> Iterator[Symptom]:
    if not view.config.terms[ENABLED]:
        return
    facts = view.own.of(DnsFacts)
    errors = {WATCHER_UNIT: facts.error}
    if view.config.terms[PUBLISHER] == GDNSD:
        errors[SERVER_UNIT] = facts.server.error
    yield from stopped(view, "dns", tuple(errors))
    for unit, error in errors.items():
        # Both are stateless, so a restart is always safe.
        yield from hung(view, "dns", (unit,), error, lambda _facts: True)
    for problem, reason, cluster_wide in (
        ("not published", facts.failure, False),
        ("dead", facts.dead_summary if facts.has_majority else "", True),
    ):
        if reason:
            yield Symptom(
                service="dns",
                subject="addresses",
                problem=problem,
                reason=reason,
                looks=TRANSIENT_CHECKS,
                cluster_wide=cluster_wide,
                next_command=f"ssh {view.config.address} {STATUS_COMMAND}",
            )


def _liveness_checks(config: NodeConfig, deadline: Deadline) -> Mapping[str, LivenessCheck]:
    def unresponsive_units() -> tuple[str, ...]:
        facts = collect(config, deadline)
        return tuple(unit for unit, part in ((WATCHER_UNIT, facts), (SERVER_UNIT, facts.server)) if part.error)

    return {"DNS liveness check": unresponsive_units} if config.terms[ENABLED] and not config.web_only else {}


REPAIR = Repair(symptoms=symptoms, pulse=_liveness_checks)
