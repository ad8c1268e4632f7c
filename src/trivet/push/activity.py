# SPDX-License-Identifier: GPL-3.0-or-later
"""Activities: what was done to an environment by a push, by whom and how it ended, with its log."""

from __future__ import annotations

import fcntl
import json
import os
import re
import secrets
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.node.common.atomic import replace_file
from trivet.node.health import formats
from trivet.push.refs import Push

RUNNING, DONE, REFUSED, FAILED = "running", "done", "refused", "failed"
KEPT_VARIABLE = "TRIVET_ACTIVITY"
"""Tells a command that it runs as an activity already."""
_OF_CONSOLE = ("what", "token", "request", "process")


@dataclass(slots=True)
class Record:
    """What is kept of an activity beside its log.

    Attributes:
        id: sorts by the moment of the beginning.
        state: ``running``, ``done``, ``refused`` (nothing was changed) or ``failed``.
        kind: what was done, such as ``push``.
        began: epoch seconds; as ``ended``, which is None until then.
        verdict: how it ended, in words.
        what: its verb and arguments. The console alone writes this and the following.
        token: name of the one that asked for it.
        request: hashes by which a repeated request is known.
        process: id of its command, by which the nodes' journals name their runner.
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
        """What it is, since when and by whom, in words."""
        began = time.strftime("%H:%M UTC", time.gmtime(self.began))
        return f"{self.kind} {self.id} of {self.project} to {self.environment}, begun at {began} by {self.by}"


class Activity:
    """An activity that is under way.

    Args:
        directory: with all of them.
        output: is told each line at once.
    """

    def __init__(self, directory: Path, record: Record, output: Callable[[str], None]) -> None:
        self._directory = directory
        self.record = record
        self._output = output
        self._log = (directory / f"{record.id}.log").open("a", encoding="utf-8")
        # Ends with this process, however it ends.
        fcntl.flock(self._log, fcntl.LOCK_EX)
        save(self._directory, self.record)

    @classmethod
    def begin(
        cls, directory: Path, output: Callable[[str], None], *, kind: str, project: str, push: Push, by: str
    ) -> Activity:
        """Begin one now.

        Args:
            kind: what is done, such as ``push``.
            push: the branch, and where it goes.
        """
        directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        now = time.time()
        name = new_name(now)
        return cls(directory, Record(name, kind, project, **asdict(push), by=by, state=RUNNING, began=now), output)

    def line(self, text: str) -> None:
        """Tell a line, and keep it."""
        self._log.write(text + "\n")
        self._log.flush()
        self._output(text)

    def end(self, state: str, verdict: str) -> None:
        """Nothing more comes."""
        self.record.state, self.record.verdict, self.record.ended = state, verdict, time.time()
        save(self._directory, self.record)
        self._log.close()


def new_name(now: float) -> str:
    """The id of an activity that begins at a moment."""
    return f"{time.strftime('%Y%m%d-%H%M%S', time.gmtime(now))}-{secrets.token_hex(2)}"


def save(directory: Path, record: Record) -> None:
    """Write what is kept of an activity. Earlier readers refuse the console's keys, so empty ones are left out."""
    kept = {key: value for key, value in asdict(record).items() if value or key not in _OF_CONSOLE}
    replace_file(directory / f"{record.id}.json", json.dumps(kept, indent=2) + "\n")


def names(directory: Path) -> list[str]:
    """The ids of all, the newest first."""
    return sorted((path.stem for path in directory.glob("*.json")), reverse=True)


def find(directory: Path, name: str) -> Record | None:
    """The activity of an id, which may be any text."""
    path = directory / f"{name}.json"
    return _current(path) if re.fullmatch(r"[0-9a-z-]{1,64}", name) and path.is_file() else None


def activities(directory: Path, environment: str = "") -> list[Record]:
    """All of them, the newest first; one whose process was killed has failed.

    Args:
        environment: of which alone; empty for all.
    """
    found = (_current(directory / f"{name}.json") for name in names(directory))
    # One that cannot be read may be of any.
    return [record for record in found if not environment or record.environment in (environment, "")]


def _current(path: Path) -> Record:
    record = _read(path)
    if record.state == RUNNING and not _is_held(path.with_suffix(".log")):
        # It may have ended well between the two looks.
        record = _read(path)
        if record.state == RUNNING:
            record.state, record.verdict = FAILED, "its process ended without a word"
    return record


def _read(path: Path) -> Record:
    """What is kept of an activity; one that cannot be read is told as such."""
    try:
        said = formats.ACTIVITY.checked(json.loads(path.read_text(encoding="utf-8")))
        return Record(**formats.known_keys(Record, said))
    except (OSError, ValueError, TypeError) as error:
        began = path.stat().st_mtime if path.exists() else 0.0
        verdict = f"{path} cannot be read: {error}"
        return Record(path.stem, "", "", "", "", "", "", "", FAILED, began, verdict=verdict)


def _is_held(log: Path) -> bool:
    """Whether the process of an activity lives."""
    try:
        descriptor = os.open(log, os.O_RDONLY | os.O_CLOEXEC)
    except FileNotFoundError:
        return False
    try:
        fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    finally:
        os.close(descriptor)
    return False


def log_of(directory: Path, name: str) -> str:
    """The log of an activity.

    Raises:
        InputError: there is none of that name.
    """
    if name not in names(directory):
        raise InputError(f"there is no activity {name}", "trivet activity list")
    return (directory / f"{name}.log").read_text(encoding="utf-8")


def to_dict(record: Record) -> dict[str, Any]:
    """As JSON data."""
    return {key: value for key, value in asdict(record).items() if key not in ("request", "process")}
