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
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.backup.binlog_check import NEWEST, counts_anew, lead_on
from trivet.node.services.backup.database import cluster_uuid
from trivet.node.services.backup.settings import Settings
from trivet.node.services.backup.shared_state import GAP, LAST, SHIPPED, Notes
from trivet.node.services.backup.store import Store
from trivet.node.services.database.server import ask
from trivet.node.specs.backup import BINARY_LOG

PART = "log"
UNTIL = "until"
"""Snapshot tag with the time, in epoch seconds, up to which the logs contain every change."""
SHIP_SECONDS = 600.0
DAY = 86400.0


def position() -> str:
    """Return the GTID of the last change; empty if nothing has been written or binary logging is off."""
    try:
        return ask("SELECT @@global.gtid_binlog_pos", Deadline(10)).strip()
    except NoAnswer as error:
        raise AgentError(str(error)) from error


def ship(node: str, store: Store, notes: Notes) -> dict[str, object]:
    """Upload the changes written since the last upload, and return the new upload state."""
    previous = notes.read(SHIPPED) or {}
    started, gtid = time.time(), position()
    if not gtid:
        raise AgentError("MariaDB has no binary log yet: nothing has been written, or it needs `trivet node restart`")
    if gtid == previous.get("position"):
        # Nothing was written, so the last upload also covers the current time.
        return _noted(notes, {**previous, "at": started})
    last = notes.read(LAST) or {}
    if last.get("position") and not _go_on(last["position"], last.get("ended", started)):
        # This happens after a full state transfer. Uploading these logs would replace usable ones.
        notes.write(GAP, {"backup": last["id"], "node": node})
        return {"why": f"the binary logs of {node} do not continue from backup {last['id']}: a new backup is due"}
    ask("FLUSH LOCAL BINARY LOGS", Deadline(30))
    closed = logs()[:-1]
    tags = {"part": PART, "node": node, "cluster": cluster_uuid(), UNTIL: str(int(started))}
    saved = store.take([str(path) for path in closed], tags, SHIP_SECONDS)
    obsolete = list(previous.get("old", ()))
    if previous.get("snapshot") and previous.get("backup") == last.get("id") and previous.get("node") == node:
        obsolete.append(previous["snapshot"])
    # restic cannot delete snapshots while a backup is running.
    with contextlib.suppress(AgentError):
        store.forget(obsolete)
        obsolete = []
    return _noted(
        notes,
        {
            "at": started,
            "position": gtid,
            "snapshot": saved.snapshot,
            "old": obsolete,
            "backup": last.get("id"),
            "node": node,
        },
    )


def _go_on(position: str, ended: float) -> bool:
    paths = logs()
    return lead_on(paths, position) and not counts_anew(paths[-NEWEST:], position, ended)


def _noted(notes: Notes, content: dict[str, object]) -> dict[str, object]:
    notes.write(SHIPPED, content)
    return content


def logs(directory: Path = MARIADB_DIRECTORY) -> list[Path]:
    """Return this node's binary logs in order. The last one is still being written."""
    index = directory / f"{BINARY_LOG.default}.index"
    try:
        names = index.read_text(encoding="utf-8").split()
    except OSError as error:
        raise AgentError(f"MariaDB has no binary logs: {error}") from error
    return [directory / Path(name).name for name in names]


def prune(settings: Settings, store: Store, now: float) -> int:
    """Delete the log snapshots older than the point-in-time window and return their count."""
    obsolete = [item.id for item in store.snapshots(part=PART) if now - item.time > settings.point_in_time_days * DAY]
    store.forget(obsolete)
    return len(obsolete)
