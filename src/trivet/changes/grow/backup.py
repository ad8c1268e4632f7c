# SPDX-License-Identifier: GPL-3.0-or-later
"""Create and verify the backup that precedes a growth."""

from __future__ import annotations

import time
from functools import partial

from trivet.changes.backup import backups
from trivet.changes.backup.verify import verify_backup
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeHalted, ChangeStopped, RemoteError
from trivet.machines.remote import Nodes, observe
from trivet.node.health.facts import NodeFacts
from trivet.node.services.backup.catalogue import Backup
from trivet.node.services.backup.facts import BackupFacts
from trivet.node.services.backup.rules import running_backup

POLL_SECONDS = 15
LOCKED_ERROR = "a backup is already running"
"""Part of the agent's error while another backup holds the lock."""


def back_up(nodes: Nodes, log: backups.LogFunction, stop: StopRequest) -> None:
    """Create a backup, after any that is running, and verify it.

    Raises:
        ChangeStopped: the operator stopped the wait for a running backup.
        ChangeHalted: the backup failed its verification.
    """
    environment = nodes.environment
    backup = _try_to_create(nodes, log)
    if backup is None:
        log("backup", f"waiting for the running backup; `trivet backup stop {environment.label}` stops it")
    while backup is None:
        for _ in range(POLL_SECONDS):
            time.sleep(1)
            if stop.by:
                raise ChangeStopped(f"stopped by {stop.by}; nothing was changed")
        backup = _try_to_create(nodes, log)
    _, verification = verify_backup(environment, backup.id, partial(log, "backup"))
    if not verification.good:
        raise ChangeHalted(
            f"backup {backup.id} failed its verification: {'; '.join(verification.problems)}; nothing was changed",
            f"trivet backup verify {environment.label}",
        )


def _try_to_create(nodes: Nodes, log: backups.LogFunction) -> Backup | None:
    """Create a backup, or return None if another one is running."""
    # Check first, because every refused attempt is recorded as a failed run.
    if _is_backup_running(nodes):
        return None
    try:
        return backups.create(nodes.environment, "", anywhere=True, log=log)
    except RemoteError as error:
        # A scheduled backup has just started, or is still deleting expired backups.
        if LOCKED_ERROR in str(error):
            return None
        raise


def _is_backup_running(nodes: Nodes) -> bool:
    reachable = (facts for facts in observe(nodes).facts.values() if isinstance(facts, NodeFacts))
    return any(any(running_backup(facts.of(BackupFacts), facts.host.clock)) for facts in reachable)
