# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup alerts. The agent cannot repair a repository, so it only notifies operators."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import TRANSIENT_CHECKS, Symptom, View
from trivet.node.services.backup.facts import BackupFacts
from trivet.node.services.backup.rules import SERVICE, backup_problems
from trivet.node.specs.backup import ENABLED

NO_ALERT_PROBLEMS = ("none", "new")
"""Problems that are normal in a new environment. They appear in `status` but raise no alert."""


def symptoms(view: View) -> Iterator[Symptom]:
    facts = view.own.of(BackupFacts)
    if not view.config.terms[ENABLED] or facts.error is not None:
        return
    for issue in backup_problems(facts, view.own.host.clock):
        if issue.problem not in NO_ALERT_PROBLEMS:
            yield Symptom(
                service=SERVICE,
                subject="store",
                problem=issue.problem,
                reason=issue.reason,
                looks=TRANSIENT_CHECKS,
                cluster_wide=True,
                next_command=issue.command.format(environment=view.config.label),
            )


REPAIR = Repair(symptoms=symptoms)
