# SPDX-License-Identifier: GPL-3.0-or-later
"""Alert an operator when certificate renewal fails. There is no automatic repair."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import TRANSIENT_CHECKS, Symptom, View
from trivet.node.services.acme.facts import RETRY, AcmeFacts


def symptoms(view: View) -> Iterator[Symptom]:
    facts = view.own.of(AcmeFacts)
    if reason := facts.complaint(view.own.host.clock):
        yield Symptom(
            service="acme",
            subject="certificate",
            problem="not renewed",
            reason=reason,
            looks=TRANSIENT_CHECKS,
            cluster_wide=bool(facts.failure),
            next_command=f"ssh {view.config.address} {RETRY}",
        )


REPAIR = Repair(symptoms=symptoms)
