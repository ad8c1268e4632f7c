# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for backups: they must be created on schedule and verified regularly.

Backup problems affect neither customers nor changes, so they are reported as notes.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from trivet.node.health.cluster import Cluster, Rules
from trivet.node.health.findings import Finding, State
from trivet.node.services.backup.facts import BackupFacts

SERVICE = "backup"
LATE_HOURS = 2.0
"""Grace period before a backup counts as late. It leaves time for another node to create it."""
LOG_MINUTES = 15.0
HEARTBEAT_TIMEOUT_SECONDS = 120.0
"""A running backup writes a heartbeat every few seconds. After this long without one, it counts as interrupted."""


class BackupProblem(NamedTuple):
    problem: str
    reason: str
    command: str


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Report backup problems. All nodes read the same state, so the first response is used."""
    all_facts = [(facts.host.clock, facts.of(BackupFacts)) for _, facts in cluster.members()]
    responses = [(clock, facts) for clock, facts in all_facts if facts.error is None]
    if all_facts and not responses:
        reason = f"no node can read the backup state: {all_facts[0][1].error}"
        yield Finding(SERVICE, None, State.HEALTHY, reason, f"trivet converge {cluster.expectation.argument}")
    for clock, facts in responses[:1]:
        for issue in (*running_backup(facts, clock), *backup_problems(facts, clock)):
            command = issue.command.format(environment=cluster.expectation.argument)
            yield Finding(SERVICE, None, State.HEALTHY, issue.reason, command)


def running_backup(facts: BackupFacts, now: float) -> Iterator[BackupProblem]:
    """Yield the running backup, if any, in the same form as a problem."""
    if facts.running_at is not None and not _is_interrupted(facts, now):
        yield BackupProblem("running", _describe_running(facts, now), "trivet backup stop {environment}")


def _is_interrupted(facts: BackupFacts, now: float) -> bool:
    return facts.running_at is not None and abs(now - facts.running_at) > HEARTBEAT_TIMEOUT_SECONDS


def _describe_running(facts: BackupFacts, now: float) -> str:
    return f"{facts.running_on} started a backup {_ago(facts.running_since or now, now)}: {facts.running_step}"


def backup_problems(facts: BackupFacts, now: float) -> Iterator[BackupProblem]:
    """Yield the backup problems. ``now`` is the node's clock, in epoch seconds."""
    create, verify = "trivet backup create {environment}", "trivet backup verify {environment}"
    if _is_interrupted(facts, now):
        reason = f"{_describe_running(facts, now)}; it was interrupted, and the next backup will run on schedule"
        yield BackupProblem("broken off", reason, create)
    if facts.failed_at is not None:
        yield BackupProblem("failed", f"the last backup failed {_ago(facts.failed_at, now)}: {facts.failure}", create)
    if facts.last_began is None:
        if facts.failed_at is None:
            yield BackupProblem("none", "there is no backup yet", create)
        return
    if (now - facts.last_began) / 3600 > facts.hours + LATE_HOURS:
        yield BackupProblem("late", f"the last backup was created {_ago(facts.last_began, now)}", create)
    if facts.unread:
        reason = f"the last backup is missing {facts.unread} unreadable files: {'; '.join(facts.lacks)}"
        yield BackupProblem("incomplete", reason, create)
    if facts.unreplicated:
        reason = f"the last backup may be missing rows of non-InnoDB tables: {', '.join(facts.unreplicated)}"
        yield BackupProblem("unreplicated", reason, "convert them to InnoDB (docs/how-to/backups.md), then " + create)
    if facts.unproven:
        reason = f"backup {facts.unproven} cannot be restored: {'; '.join(facts.problems[:3])}"
        yield BackupProblem("damaged", reason, "trivet backup list {environment}")
    if facts.proven_began is None or (now - facts.proven_began) / 3600 > facts.proof_hours:
        message = "no backup has been verified yet"
        if facts.proven_began is not None:
            message = f"the newest verified backup was created {_ago(facts.proven_began, now)}"
        since = facts.proven_began or facts.first_began or now
        is_overdue = (now - since) / 3600 > facts.proof_hours
        yield BackupProblem("unproven" if is_overdue else "new", message, verify)
    if facts.log_at is not None and (now - facts.log_at) / 60 > LOG_MINUTES:
        reason = f"the last binary log was uploaded {_ago(facts.log_at, now)}"
        yield BackupProblem("log", reason, "trivet logs {environment}")


def _ago(timestamp: float, now: float) -> str:
    minutes = max(0, round((now - timestamp) / 60))
    if minutes < 120:
        return f"{minutes} minutes ago"
    return f"{minutes // 60} hours ago" if minutes < 72 * 60 else f"{minutes // 1440} days ago"


RULES = Rules(findings)
