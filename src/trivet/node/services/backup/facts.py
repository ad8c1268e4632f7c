# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node knows of the backups."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts


@dataclass(frozen=True, kw_only=True)
class BackupFacts(ServiceFacts):
    """What the nodes have noted of them. Moments are epoch seconds, None where there is nothing yet."""

    NAME = "backup"

    hours: float = 0.0
    """Between two backups."""
    proof_hours: float = 0.0
    """How old the newest proven one may be."""
    last: str = ""
    last_began: float | None = None
    unread: int = 0
    """Files that the last one lacks, since they could not be read."""
    lacks: tuple[str, ...] = ()
    """Some of them, and why."""
    unreplicated: tuple[str, ...] = ()
    """Some tables that Galera does not replicate: the last one has only the rows of its own node."""
    first_began: float | None = None
    """When the first one was made of these data."""
    proven: str = ""
    proven_began: float | None = None
    proof_seconds: float | None = None
    """What its restore took."""
    failed_at: float | None = None
    """When the last one was begun that failed; None when a later one was made."""
    failure: str = ""
    unproven: str = ""
    """A backup that was tried and is not whole."""
    problems: tuple[str, ...] = ()
    """What it lacks."""
    log_at: float | None = None
    """Up to when the store has the binary logs."""
    made_by: str = ""
    """Whose backup the database of this node is out of flow control for."""
    running_on: str = ""
    """The node that makes a backup, or was making one when it fell silent."""
    running_since: float | None = None
    running_at: float | None = None
    """When it last said that it goes on."""
    running_step: str = ""


FACTS = BackupFacts
