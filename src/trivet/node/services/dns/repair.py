# SPDX-License-Identifier: GPL-3.0-or-later
"""A watcher or a gdnsd that does not run, or does not answer. A dead address and a provider need a human."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from trivet.node.common.repair import Question, Repair
from trivet.node.common.symptom import DISTURBED_LOOKS, Symptom, View, hung, stopped
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.services.dns.collect import collect
from trivet.node.services.dns.facts import STATUS, DnsFacts
from trivet.node.specs.dns import ENABLED, GDNSD, PUBLISHER, SERVER_UNIT, WATCHER_UNIT


def symptoms(view: View) -> Iterator[Symptom]:
    """What is wrong with the names on this node."""
    if not view.config.terms[ENABLED]:
        return
    said = view.own.of(DnsFacts)
    errors = {WATCHER_UNIT: said.error}
    if view.config.terms[PUBLISHER] == GDNSD:
        errors[SERVER_UNIT] = said.server.error
    yield from stopped(view, "dns", tuple(errors))
    for unit, error in errors.items():
        # Neither keeps anything that a start would lose.
        yield from hung(view, "dns", (unit,), error, lambda _facts: True)
    for problem, reason, cluster_wide in (
        ("not published", said.failure, False),
        ("dead", said.loss if said.has_majority else "", True),
    ):
        if reason:
            yield Symptom(
                service="dns",
                subject="addresses",
                problem=problem,
                reason=reason,
                looks=DISTURBED_LOOKS,
                cluster_wide=cluster_wide,
                next_command=f"ssh {view.config.address} {STATUS}",
            )


def _pulse(config: NodeConfig, deadline: Deadline) -> Mapping[str, Question]:
    def silent() -> tuple[str, ...]:
        said = collect(config, deadline)
        return tuple(unit for unit, part in ((WATCHER_UNIT, said), (SERVER_UNIT, said.server)) if part.error)

    return {"pulse of the names": silent} if config.terms[ENABLED] and not config.web_only else {}


REPAIR = Repair(symptoms=symptoms, pulse=_pulse)
