# SPDX-License-Identifier: GPL-3.0-or-later
"""Cron alerts. The agent does not repair crons."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import OUTAGE_CHECKS, Symptom, View
from trivet.node.services.application.cron.problems import cron_problems


def symptoms(view: View) -> Iterator[Symptom]:
    for problem in cron_problems(view.own):
        yield Symptom(
            service="application",
            subject=problem.subject,
            problem=problem.kind,
            reason=problem.reason,
            looks=OUTAGE_CHECKS,
            cluster_wide=True,
            next_command=f"trivet logs {view.config.label} cron",
        )


REPAIR = Repair(symptoms=symptoms)
