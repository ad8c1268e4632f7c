# SPDX-License-Identifier: GPL-3.0-or-later
"""Activities: records of what was done to an environment, by whom and with what result, each with a log."""

from __future__ import annotations

import fcntl
import json
import re
import secrets
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from trivet.containers.locks import is_locked
from trivet.errors import InputError
from trivet.node.common.atomic import replace_file
from trivet.node.health import formats
from trivet.push.refs import Push

RUNNING, DONE, REFUSED, FAILED = "running", "done", "refused", "failed"
ACTIVITY_VARIABLE = "TRIVET_ACTIVITY"
"""Signals to a command that it is already being recorded as an activity."""
_CONSOLE_FIELDS = ("what", "token", "request", "process")


@dataclass(slots=True)
class Record:
    """The stored metadata of an activity. Only the console sets ``what`` and the fields after it.

    Attributes:
        id: Sorts by start time.
        state: ``running``, ``done``, ``refused`` (nothing was changed) or ``failed``.
        kind: The type of activity, such as ``push``.
        began: The start time in epoch seconds.
        ended: The end time; None while it is running.
        verdict: A description of the outcome.
        what: The action and its arguments.
        token: The name of the API token that requested it.
        request: Hashes that identify a repeated request.
        process: The command's process id, by which the nodes' journals identify their runner.
    """

    id: str
    kind: str
    project: str
    branch: str
    environment: str
    old: str
    new: str
    by: str
    state: str
    began: float
    ended: float | None = None
    verdict: str = ""
    what: str = ""
    token: str = ""
    request: str = ""
    process: int = 0

    @property
    def summary(self) -> str:
        start_time = time.strftime("%H:%M UTC", time.gmtime(self.began))
        return f"{self.kind} {self.id} of {self.project} to {self.environment}, started at {start_time} by {self.by}"


class Activity:
    """A running activity.

    Args:
        output: Also receives each log line.
    """

    def __init__(self, directory: Path, record: Record, output: Callable[[str], None]) -> None:
        self._directory = directory
        self.record = record
        self._output = output
        self._log = (directory / f"{record.id}.log").open("a", encoding="utf-8")
        # The kernel releases the lock when this process exits, even if it is killed.
        fcntl.flock(self._log, fcntl.LOCK_EX)
        save(self._directory, self.record)

    @classmethod
    def begin(
        cls, directory: Path, output: Callable[[str], None], *, kind: str, project: str, push: Push, by: str
    ) -> Activity:
        directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        now = time.time()
        name = new_activity_id(now)
        return cls(directory, Record(name, kind, project, **asdict(push), by=by, state=RUNNING, began=now), output)

    def line(self, text: str) -> None:
        self._log.write(text + "\n")
        self._log.flush()
        self._output(text)

    def end(self, state: str, outcome: str) -> None:
        self.record.state, self.record.verdict, self.record.ended = state, outcome, time.time()
        save(self._directory, self.record)
        self._log.close()


def new_activity_id(now: float) -> str:
    return f"{time.strftime('%Y%m%d-%H%M%S', time.gmtime(now))}-{secrets.token_hex(2)}"


def save(directory: Path, record: Record) -> None:
    """Write an activity's record. Omit empty console fields, which earlier versions of Trivet reject."""
    stored = {key: value for key, value in asdict(record).items() if value or key not in _CONSOLE_FIELDS}
    replace_file(directory / f"{record.id}.json", json.dumps(stored, indent=2) + "\n")


def activity_ids(directory: Path) -> list[str]:
    """Return the ids of all activities, newest first."""
    return sorted((path.stem for path in directory.glob("*.json")), reverse=True)


def find(directory: Path, name: str) -> Record | None:
    """Return an activity by id, or None. The id may be untrusted input."""
    path = directory / f"{name}.json"
    return _read_current(path) if re.fullmatch(r"[0-9a-z-]{1,64}", name) and path.is_file() else None


def activities(directory: Path, environment: str = "") -> list[Record]:
    """Return the activities, newest first, optionally of one environment. A killed one is reported as failed."""
    records = (_read_current(directory / f"{name}.json") for name in activity_ids(directory))
    # An unreadable record has no environment and could belong to any.
    return [record for record in records if not environment or record.environment in (environment, "")]


def _read_current(path: Path) -> Record:
    record = _read(path)
    # A live process holds the lock on its log.
    if record.state == RUNNING and not is_locked(path.with_suffix(".log")):
        # Read it again: it may have finished normally since the first read.
        record = _read(path)
        if record.state == RUNNING:
            record.state, record.verdict = FAILED, "its process exited without reporting a result"
    return record


def _read(path: Path) -> Record:
    """Read a record. If it is unreadable, return a failed record that says so."""
    try:
        data = formats.ACTIVITY.checked(json.loads(path.read_text(encoding="utf-8")))
        return Record(**formats.known_keys(Record, data))
    except (OSError, ValueError, TypeError) as error:
        started_at = path.stat().st_mtime if path.exists() else 0.0
        outcome = f"{path} cannot be read: {error}"
        return Record(path.stem, "", "", "", "", "", "", "", FAILED, started_at, verdict=outcome)


def read_log(directory: Path, name: str) -> str:
    if name not in activity_ids(directory):
        raise InputError(f"there is no activity {name}", "trivet activity list")
    return (directory / f"{name}.log").read_text(encoding="utf-8")


def to_dict(record: Record) -> dict[str, Any]:
    return {key: value for key, value in asdict(record).items() if key not in ("request", "process")}
