# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect stopped, overdue and failing crons."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from trivet.node.health.cluster import format_utc
from trivet.node.health.facts import NodeFacts
from trivet.node.services.application.facts import ApplicationFacts

OVERDUE_SECONDS = 15 * 60
FAILURE_THRESHOLD = 3


class CronProblem(NamedTuple):
    subject: str
    kind: str
    reason: str


def cron_problems(facts: NodeFacts) -> Iterator[CronProblem]:
    status = facts.of(ApplicationFacts).crons
    if status is None:
        return
    if facts.host.clock - status.written_at > OVERDUE_SECONDS:
        yield CronProblem("crons", "stopped", f"no node has scheduled crons since {format_utc(status.written_at)}")
        return
    for name, since in status.waiting.items():
        if status.written_at - since > OVERDUE_SECONDS:
            reason = f"cron {name} has been overdue since {format_utc(since)}: its previous run has not finished"
            yield CronProblem(f"cron {name}", "overdue", reason)
    for name, count in status.failures.items():
        if count >= FAILURE_THRESHOLD:
            yield CronProblem(f"cron {name}", "fails", f"cron {name} has failed {count} times in a row")
