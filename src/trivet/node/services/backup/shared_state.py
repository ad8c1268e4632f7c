# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup state shared between nodes: small JSON files and two locks on the shared volume.

The repository is authoritative. These files exist because querying it takes seconds.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application.releases import Store as Releases
from trivet.node.services.backup.progress import Report, repeating
from trivet.node.specs.backup import SHARED_STATE_DIRECTORY

LAST, FAILED, VERIFIED, VERIFICATION_FAILED, SHIPPED = "last", "failed", "proven", "unproven", "shipped"
"""State files for the last backup, a failure since then, the newest verified backup, the last failed verification,
and the last binary log upload."""
GAP = "gap"
"""State file for a backup from which some node's binary logs do not continue."""
RUNNING = "running"
"""State file for the running backup. A stale heartbeat means that it was interrupted."""
HEARTBEAT_SECONDS = 15.0
RETRY_DELAY_SECONDS = 600.0
"""Delay before a failed backup is retried."""
NO_BACKUP = {"id": "", "began": 0.0, "ended": 0.0, "node": ""}
"""Placeholder for the last backup after the data was replaced. It makes a backup due immediately."""
BACKUP, LOG = "backup", "log"
"""Lock names."""


class BackupState:
    """The backup state files. Methods raise ``AgentError`` if the shared volume is not mounted."""

    def __init__(self, config: NodeConfig) -> None:
        self._releases = Releases(config)
        self._name = config.name

    @property
    def _directory(self) -> Path:
        self._releases.ready()
        directory = self._releases.directory / SHARED_STATE_DIRECTORY
        directory.mkdir(mode=0o700, exist_ok=True)
        return directory

    def read(self, name: str) -> dict[str, Any]:
        """Return a state file's content; empty if it is missing or invalid."""
        with contextlib.suppress(FileNotFoundError, ValueError):
            return json.loads((self._directory / f"{name}.json").read_text(encoding="utf-8")) or {}
        return {}

    def write(self, name: str, content: dict[str, Any]) -> None:
        replace_file(self._directory / f"{name}.json", json.dumps(content), PRIVATE)

    def remove(self, name: str) -> None:
        (self._directory / f"{name}.json").unlink(missing_ok=True)

    def failed(self, reason: str, pause: float = RETRY_DELAY_SECONDS) -> None:
        """Record a failed backup, and delay the next attempt by ``pause`` seconds."""
        now = time.time()
        self.write(FAILED, {"at": now, "node": self._name, "reason": reason, "again": now + pause})

    def has_log_gap(self) -> bool:
        """Return whether some node's binary logs do not continue from the last backup."""
        record = self.read(GAP)
        return bool(record) and record.get("backup") == self.read(LAST).get("id")

    def is_retry_delayed(self) -> bool:
        """Return whether the retry delay is still running. A failure time in the future (a clock change) is ignored."""
        failed = self.read(FAILED)
        return bool(failed.get("at", 0) <= time.time() < failed.get("again", 0))

    @contextlib.contextmanager
    def running(self, owner: str, report: Report) -> Iterator[Report]:
        """Publish this node's backup progress and a heartbeat for the duration of the context.

        Yields a progress callback that records each line and passes it on to ``report``.
        """
        record = {"node": self._name, "owner": owner, "began": time.time(), "step": "starting"}

        def send_heartbeat() -> None:
            with contextlib.suppress(AgentError, OSError):
                self.write(RUNNING, {**record, "at": time.time()})

        def report_step(text: str) -> None:
            record["step"] = text
            report(text)

        self.write(RUNNING, {**record, "at": time.time()})
        try:
            with repeating(send_heartbeat, HEARTBEAT_SECONDS):
                yield report_step
        finally:
            with contextlib.suppress(AgentError, OSError):
                self.remove(RUNNING)

    @contextlib.contextmanager
    def try_lock(self, lock_name: str) -> Iterator[bool]:
        """Try to take a cluster-wide lock, and yield whether that succeeded. A node that dies loses the lock."""
        with (self._directory / f"{lock_name}.lock").open("a") as stream:
            try:
                fcntl.flock(stream, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                yield False
                return
            replace_file(self._directory / f"{lock_name}.node", self._name, PRIVATE)
            yield True

    def lock_holder(self, lock_name: str) -> str:
        """Return the node that holds or last held a lock; empty if none has."""
        with contextlib.suppress(OSError):
            return (self._directory / f"{lock_name}.node").read_text(encoding="utf-8")
        return ""
