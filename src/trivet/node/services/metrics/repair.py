# SPDX-License-Identifier: GPL-3.0-or-later
"""A recorder or a store that does not work, and figures that need a human."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import DISTURBED_LOOKS, Symptom, View, hung, stopped
from trivet.node.services.metrics.facts import MetricsFacts
from trivet.node.specs.metrics import ENABLED, RECORDER_UNIT, STORE_UNIT

SERVICE = "metrics"


def symptoms(view: View) -> Iterator[Symptom]:
    """What is wrong with this node's metrics, and by them."""
    if not view.config.terms[ENABLED]:
        return
    own = view.own.of(MetricsFacts)
    yield from stopped(view, SERVICE, (RECORDER_UNIT, STORE_UNIT))
    yield from hung(view, SERVICE, (RECORDER_UNIT,), own.error, lambda _facts: True)
    silent = list(hung(view, SERVICE, (STORE_UNIT,), own.store_error, lambda _facts: True, 2 * DISTURBED_LOOKS))
    yield from silent
    if own.store_error and not silent and view.state(STORE_UNIT) == "active":
        yield Symptom(
            service=SERVICE,
            subject=STORE_UNIT,
            problem="fails",
            reason=own.store_error,
            looks=2 * DISTURBED_LOOKS,
            next_command=f"ssh {view.config.address} journalctl -u {STORE_UNIT} -n 50 --no-pager",
        )
    # Of every node that is heard: the store of the one that tells may be new, or down.
    working = (said for facts in view.heard.values() if not (said := facts.of(MetricsFacts)).error)
    firing = {match.rule: (match, command) for said in working for match, command in said.firing(view.config.label)}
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
