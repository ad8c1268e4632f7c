# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup alerts. The agent cannot repair a repository, so it only notifies operators."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import DISTURBED_LOOKS, Symptom, View
from trivet.node.services.backup.facts import BackupFacts
from trivet.node.services.backup.rules import SERVICE, troubles
from trivet.node.specs.backup import ENABLED

QUIET = ("none", "new")
"""Problems that are normal in a new environment. They appear in `status` but raise no alert."""


def symptoms(view: View) -> Iterator[Symptom]:
    facts = view.own.of(BackupFacts)
    if not view.config.terms[ENABLED] or facts.error is not None:
        return
    for issue in troubles(facts, view.own.host.clock):
        if issue.problem not in QUIET:
            yield Symptom(
                service=SERVICE,
                subject="store",
                problem=issue.problem,
                reason=issue.reason,
                looks=DISTURBED_LOOKS,
                cluster_wide=True,
                next_command=issue.command.format(environment=view.config.label),
            )


REPAIR = Repair(symptoms=symptoms)
