# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes the binary logs into the store each minute, so that any moment between two backups can be restored.

Each time all that are closed go, and what the store has of them is not sent again. So the newest snapshot of a stretch
between two backups has all of the stretch, and the ones before it may go.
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
"""The tag with the moment up to which all changes are in them, epoch seconds."""
SHIP_SECONDS = 600.0
DAY = 86400.0


def position() -> str:
    """The GTID of the last change; empty where nothing was ever written, or no binary log is."""
    try:
        return ask("SELECT @@global.gtid_binlog_pos", Deadline(10)).strip()
    except NoAnswer as problem:
        raise AgentError(str(problem)) from problem


def ship(node: str, store: Store, notes: Notes) -> dict[str, object]:
    """Take what was written since the last time; what is known of it then.

    Raises:
        AgentError: it did not arrive.
    """
    before = notes.read(SHIPPED) or {}
    began, reached = time.time(), position()
    if not reached:
        raise AgentError("MariaDB has no binary log yet: nothing was written, or it waits for `trivet node restart`")
    if reached == before.get("position"):
        # Nothing was written: the store has this moment as well.
        return _noted(notes, {**before, "at": began})
    last = notes.read(LAST) or {}
    if last.get("position") and not _go_on(last["position"], last.get("ended", began)):
        # As after a whole copy of another member. In the store they would take the place of logs that do go on.
        notes.write(GAP, {"backup": last["id"], "node": node})
        return {"why": f"the binary logs of {node} do not go on from {last['id']}: the next backup is due"}
    ask("FLUSH LOCAL BINARY LOGS", Deadline(30))
    closed = logs()[:-1]
    tags = {"part": PART, "node": node, "cluster": cluster_uuid(), UNTIL: str(int(began))}
    saved = store.take([str(path) for path in closed], tags, SHIP_SECONDS)
    old = list(before.get("old", ()))
    if before.get("snapshot") and before.get("backup") == last.get("id") and before.get("node") == node:
        old.append(before["snapshot"])
    # The store forgets nothing while it takes a backup.
    with contextlib.suppress(AgentError):
        store.forget(old)
        old = []
    return _noted(
        notes,
        {
            "at": began,
            "position": reached,
            "snapshot": saved.snapshot,
            "old": old,
            "backup": last.get("id"),
            "node": node,
        },
    )


def _go_on(position: str, ended: float) -> bool:
    own = logs()
    return lead_on(own, position) and not counts_anew(own[-NEWEST:], position, ended)


def _noted(notes: Notes, content: dict[str, object]) -> dict[str, object]:
    notes.write(SHIPPED, content)
    return content


def logs(directory: Path = MARIADB_DIRECTORY) -> list[Path]:
    """The binary logs of this node in their order; the last one is being written."""
    index = directory / f"{BINARY_LOG.default}.index"
    try:
        names = index.read_text(encoding="utf-8").split()
    except OSError as problem:
        raise AgentError(f"MariaDB has no binary logs: {problem}") from problem
    return [directory / Path(name).name for name in names]


def prune(settings: Settings, store: Store, now: float) -> int:
    """Forget binary logs of moments that are too old to be restored; how many."""
    old = [item.id for item in store.snapshots(part=PART) if now - item.time > settings.point_in_time_days * DAY]
    store.forget(old)
    return len(old)
