# SPDX-License-Identifier: GPL-3.0-or-later
"""Upload the binary logs every minute, for point-in-time restores between two backups.

Each upload includes all closed logs, and restic skips the data it already has. The newest snapshot after a backup
therefore covers the whole interval, and the earlier ones can be deleted.
"""

from __future__ import annotations

import contextlib
import time
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.health.config import MARIADB_DIRECTORY
from trivet.node.health.external import NoAnswer, OperationDeadline
from trivet.node.services.backup.binlog_check import RECENT_LOGS, continues_from, has_sequence_reset
from trivet.node.services.backup.catalogue import DAY
from trivet.node.services.backup.database import cluster_uuid
from trivet.node.services.backup.repository import Repository
from trivet.node.services.backup.settings import Settings
from trivet.node.services.backup.shared_state import GAP, LAST, SHIPPED, BackupState
from trivet.node.services.database.server import run_sql
from trivet.node.specs.backup import BINARY_LOG

PART = "log"
UNTIL = "until"
"""Snapshot tag with the time, in epoch seconds, up to which the logs contain every change."""
SHIP_SECONDS = 600.0


def current_gtid() -> str:
    """Return the GTID of the last change; empty if nothing has been written or binary logging is off."""
    try:
        return run_sql("SELECT @@global.gtid_binlog_pos", OperationDeadline(10)).strip()
    except NoAnswer as error:
        raise AgentError(str(error)) from error


def ship(node: str, repository: Repository, state: BackupState) -> dict[str, object]:
    """Upload the changes written since the last upload, and return the new upload state."""
    previous = state.read(SHIPPED)
    started, gtid = time.time(), current_gtid()
    if not gtid:
        raise AgentError("MariaDB has no binary log yet: nothing has been written, or it needs `trivet node restart`")
    if gtid == previous.get("position"):
        # Nothing was written, so the last upload also covers the current time.
        return _save_state(state, {**previous, "at": started})
    last = state.read(LAST)
    if last.get("position") and not _logs_continue_from(last["position"], last.get("ended", started)):
        # This happens after a full state transfer. Uploading these logs would replace usable ones.
        state.write(GAP, {"backup": last["id"], "node": node})
        return {"why": f"the binary logs of {node} do not continue from backup {last['id']}: a new backup is due"}
    run_sql("FLUSH LOCAL BINARY LOGS", OperationDeadline(30))
    closed = list_logs()[:-1]
    tags = {"part": PART, "node": node, "cluster": cluster_uuid(), UNTIL: str(int(started))}
    saved = repository.upload([str(path) for path in closed], tags, SHIP_SECONDS)
    obsolete = list(previous.get("old", ()))
    if previous.get("snapshot") and previous.get("backup") == last.get("id") and previous.get("node") == node:
        obsolete.append(previous["snapshot"])
    # restic cannot delete snapshots while a backup is running.
    with contextlib.suppress(AgentError):
        repository.forget(obsolete, wait=False)
        obsolete = []
    return _save_state(
        state,
        {
            "at": started,
            "position": gtid,
            "snapshot": saved.snapshot,
            "old": obsolete,
            "backup": last.get("id"),
            "node": node,
        },
    )


def _logs_continue_from(position: str, ended: float) -> bool:
    paths = list_logs()
    return continues_from(paths, position) and not has_sequence_reset(paths[-RECENT_LOGS:], position, ended)


def _save_state(state: BackupState, content: dict[str, object]) -> dict[str, object]:
    state.write(SHIPPED, content)
    return content


def list_logs() -> list[Path]:
    """Return this node's binary logs in order. The last one is still being written."""
    index = MARIADB_DIRECTORY / f"{BINARY_LOG.default}.index"
    try:
        names = index.read_text(encoding="utf-8").split()
    except OSError as error:
        raise AgentError(f"MariaDB has no binary logs: {error}") from error
    return [MARIADB_DIRECTORY / Path(name).name for name in names]


def prune(settings: Settings, repository: Repository, now: float) -> None:
    obsolete = [
        item.id for item in repository.snapshots(part=PART) if now - item.time > settings.point_in_time_days * DAY
    ]
    repository.forget(obsolete)
