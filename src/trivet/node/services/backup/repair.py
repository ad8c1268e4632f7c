# SPDX-License-Identifier: GPL-3.0-or-later
"""What is wrong with the backups is told to people: nobody else can mend a store."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import DISTURBED_LOOKS, Symptom, View
from trivet.node.services.backup.facts import BackupFacts
from trivet.node.services.backup.rules import SERVICE, troubles
from trivet.node.specs.backup import ENABLED

QUIET = ("none", "new")
"""Those of a new environment: they are in `status`, and pass by themselves."""


def symptoms(view: View) -> Iterator[Symptom]:
    """Each trouble, told by one node."""
    facts = view.own.of(BackupFacts)
    if not view.config.terms[ENABLED] or facts.error is not None:
        return
    for trouble in troubles(facts, view.own.host.clock):
        if trouble.problem not in QUIET:
            yield Symptom(
                service=SERVICE,
                subject="store",
                problem=trouble.problem,
                reason=trouble.reason,
                looks=DISTURBED_LOOKS,
                cluster_wide=True,
                next_command=trouble.command.format(environment=view.config.label),
            )


REPAIR = Repair(symptoms=symptoms)
