# SPDX-License-Identifier: GPL-3.0-or-later
"""Cron state shared between nodes through files on the shared volume."""

from __future__ import annotations

import contextlib
import json
import os
import time
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.decode import decode
from trivet.node.services.application.facts import CronStatus
from trivet.node.services.application.schedule import Cron

LOCK, HOLDER, CLAIMS, PAUSED, DONE = "cron.lock", "cron-node", "crons", "cron-paused", "cron-done"
STATUS = f"{CLAIMS}/status"
CHANGE_PAUSE, OPERATOR_PAUSE = "crons", "operator"
"""Separate flags, so that the end of a deploy does not clear an operator's pause."""
MAX_CATCH_UP_MINUTES = 24 * 60
"""Missed runs older than this are skipped."""
HEARTBEAT_SECONDS = 10.0
LOST_SECONDS = 30.0
"""A run without a heartbeat for this long is considered lost with its node."""
CLAIM_RETENTION_SECONDS = 3600.0


@dataclass(frozen=True)
class LastRun:
    """The latest run of a cron.

    Attributes:
        minute: When it was due, in minutes since the epoch.
        heartbeat: When its node last saw it running; 0 once it has ended.
        failures: Number of consecutive failed runs.
    """

    minute: int = 0
    node: str = ""
    heartbeat: float = 0.0
    failures: int = 0

    @property
    def is_running(self) -> bool:
        return time.time() - self.heartbeat < LOST_SECONDS


class CronState:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.pauses = FlagFiles(directory / PAUSED)
        self._claims = directory / CLAIMS

    def holder(self) -> str | None:
        """Return the node that last acquired the lock."""
        with contextlib.suppress(OSError):
            return (self.directory / HOLDER).read_text(encoding="utf-8").strip() or None
        return None

    def paused_by(self) -> str | None:
        return next((flag.owner for flag in map(self.pauses.get, (OPERATOR_PAUSE, CHANGE_PAUSE)) if flag), None)

    def done(self, now: int) -> int:
        """Return the last minute whose due crons have all started; the previous minute if no cron has ever run."""
        with contextlib.suppress(OSError, ValueError):
            return max(int((self.directory / DONE).read_text(encoding="utf-8")), now - MAX_CATCH_UP_MINUTES)
        return now - 1

    def set_done(self, minute: int) -> None:
        replace_file(self.directory / DONE, str(minute), PRIVATE)

    def last_run(self, name: str) -> LastRun:
        with contextlib.suppress(FileNotFoundError, ValueError, TypeError):
            run: LastRun = decode(LastRun, json.loads((self._claims / f"{name}.last").read_bytes()))
            return run
        return LastRun()

    def set_last_run(self, name: str, run: LastRun) -> None:
        """Record a run, unless another node has started a later one."""
        if self.last_run(name).minute <= run.minute:
            replace_file(self._claims / f"{name}.last", json.dumps(asdict(run)), PRIVATE, sync=False)

    def unfinished(self, node: str) -> dict[str, LastRun]:
        """Return a node's runs that have no recorded end, by cron name."""
        runs = {path.stem: self.last_run(path.stem) for path in self._claims.glob("*.last")}
        return {name: run for name, run in runs.items() if run.node == node and run.heartbeat}

    def set_status(self, status: CronStatus) -> None:
        self._claims.mkdir(mode=0o700, exist_ok=True)
        replace_file(self.directory / STATUS, json.dumps(asdict(status)), PRIVATE, sync=False)

    def claim(self, name: str, minute: int, node: str) -> bool:
        """Claim a run and return whether that succeeded. Only one node can create the file for a given minute."""
        self._claims.mkdir(mode=0o700, exist_ok=True)
        try:
            handle = os.open(self._claims / f"{name}.{minute}", os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        except FileExistsError:
            return False
        with os.fdopen(handle, "w", encoding="utf-8") as stream:
            stream.write(node)
            stream.flush()
            os.fsync(stream.fileno())
        return True

    def remove_old_claims(self) -> None:
        """Remove claims older than an hour. By then the last-run record prevents a repeat."""
        for path in self._claims.glob("*.*"):
            minute = path.name.rpartition(".")[2]
            if minute.isdecimal() and int(minute) * 60 < time.time() - CLAIM_RETENTION_SECONDS:
                path.unlink(missing_ok=True)


def due_minutes(cron: Cron, after: int, now: int) -> Sequence[int]:
    """Return the minutes in (``after``, ``now``] in which a cron was due. One run covers all of them."""
    return [minute for minute in range(after + 1, now + 1) if cron.due(minute)]
