# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups: one is made when it is time, and the last that was proven is young enough.

Nothing here keeps a customer waiting or a change from being made: what is wrong is a note.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from trivet.node.health.cluster import Cluster, Rules
from trivet.node.health.findings import Finding, State
from trivet.node.services.backup.facts import BackupFacts

SERVICE = "backup"
LATE_HOURS = 2.0
"""Beyond its time a backup is late: one more node had the time to make it."""
LOG_MINUTES = 15.0
SILENT_SECONDS = 120.0
"""A backup that has said nothing for so long was broken off: it does every few seconds."""


class Trouble(NamedTuple):
    """Something that is wrong with the backups: a word for it, what it is, and what to do."""

    problem: str
    reason: str
    command: str


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Tell what an operator should know; every node knows the same, so one is asked."""
    known = [(facts.host.clock, facts.of(BackupFacts)) for _, facts in cluster.members()]
    answers = [(clock, facts) for clock, facts in known if facts.error is None]
    if known and not answers:
        reason = f"no node knows of the backups: {known[0][1].error}"
        yield Finding(SERVICE, None, State.HEALTHY, reason, f"trivet converge {cluster.expectation.argument}")
    for clock, facts in answers[:1]:
        for trouble in (*under_way(facts, clock), *troubles(facts, clock)):
            command = trouble.command.format(environment=cluster.expectation.argument)
            yield Finding(SERVICE, None, State.HEALTHY, trouble.reason, command)


def under_way(facts: BackupFacts, now: float) -> Iterator[Trouble]:
    """The backup that is being made; it is no trouble, and told as one."""
    if facts.running_at is not None and not _silent(facts, now):
        yield Trouble("running", _running(facts, now), "trivet backup stop {environment}")


def _silent(facts: BackupFacts, now: float) -> bool:
    """Whether the backup that a node was making has ended without a word."""
    return facts.running_at is not None and abs(now - facts.running_at) > SILENT_SECONDS


def _running(facts: BackupFacts, now: float) -> str:
    return f"{facts.running_on} began a backup {_ago(facts.running_since or now, now)}: {facts.running_step}"


def troubles(facts: BackupFacts, now: float) -> Iterator[Trouble]:
    """What is wrong with the backups. Pure.

    Args:
        now: epoch seconds by the clock of the node.
    """
    create, verify = "trivet backup create {environment}", "trivet backup verify {environment}"
    if _silent(facts, now):
        reason = f"{_running(facts, now)}; then it was broken off. The next one is made when it is due"
        yield Trouble("broken off", reason, create)
    if facts.failed_at is not None:
        yield Trouble("failed", f"the last backup failed {_ago(facts.failed_at, now)}: {facts.failure}", create)
    if facts.last_began is None:
        if facts.failed_at is None:
            yield Trouble("none", "there is no backup yet", create)
        return
    if (now - facts.last_began) / 3600 > facts.hours + LATE_HOURS:
        yield Trouble("late", f"the last backup was made {_ago(facts.last_began, now)}", create)
    if facts.unread:
        reason = f"the last backup lacks {facts.unread} files that cannot be read: {'; '.join(facts.lacks)}"
        yield Trouble("incomplete", reason, create)
    if facts.unreplicated:
        reason = f"the last backup may lack rows of tables that are not InnoDB: {', '.join(facts.unreplicated)}"
        yield Trouble("unreplicated", reason, "convert them to InnoDB (docs/how-to/backups.md), then " + create)
    if facts.unproven:
        reason = f"backup {facts.unproven} cannot be restored: {'; '.join(facts.problems[:3])}"
        yield Trouble("damaged", reason, "trivet backup list {environment}")
    if facts.proven_began is None or (now - facts.proven_began) / 3600 > facts.proof_hours:
        when = "no backup was ever restored to prove it"
        if facts.proven_began is not None:
            when = f"the newest proven backup was made {_ago(facts.proven_began, now)}"
        since = facts.proven_began or facts.first_began or now
        old = (now - since) / 3600 > facts.proof_hours
        yield Trouble("unproven" if old else "new", when, verify)
    if facts.log_at is not None and (now - facts.log_at) / 60 > LOG_MINUTES:
        reason = f"no binary log has reached the store since {_ago(facts.log_at, now)}"
        yield Trouble("log", reason, "trivet logs {environment}")


def _ago(moment: float, now: float) -> str:
    minutes = max(0, round((now - moment) / 60))
    if minutes < 120:
        return f"{minutes} minutes ago"
    return f"{minutes // 60} hours ago" if minutes < 72 * 60 else f"{minutes // 1440} days ago"


RULES = Rules(findings)
