# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts that a node reports about backups."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts


@dataclass(frozen=True, kw_only=True)
class BackupFacts(ServiceFacts):
    """The shared backup state. Times are epoch seconds, or None if the event has not happened."""

    NAME = "backup"

    hours: float = 0.0
    """Interval between backups."""
    proof_hours: float = 0.0
    """Maximum age of the newest verified backup."""
    last: str = ""
    last_began: float | None = None
    unread: int = 0
    """Number of unreadable files missing from the last backup."""
    lacks: tuple[str, ...] = ()
    """Some of those files, with the reason."""
    unreplicated: tuple[str, ...] = ()
    """Some of the tables that Galera does not replicate. The last backup has only its own node's rows of them."""
    first_began: float | None = None
    """Start of the first backup of the current data."""
    proven: str = ""
    proven_began: float | None = None
    proof_seconds: float | None = None
    """Duration of the test restore."""
    failed_at: float | None = None
    """When the last backup failed; None if a later one succeeded."""
    failure: str = ""
    unproven: str = ""
    """ID of a backup that failed verification."""
    problems: tuple[str, ...] = ()
    """The problems that its verification found."""
    log_at: float | None = None
    """Time up to which the repository has the binary logs."""
    made_by: str = ""
    """Owner of the backup for which this node's database is out of flow control."""
    running_on: str = ""
    """The node that is running a backup, or was when its heartbeat stopped."""
    running_since: float | None = None
    running_at: float | None = None
    """The running backup's last heartbeat."""
    running_step: str = ""


FACTS = BackupFacts
