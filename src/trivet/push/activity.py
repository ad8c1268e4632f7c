# SPDX-License-Identifier: GPL-3.0-or-later
"""Activities: what was done to an environment by a push, by whom and how it ended, with its log."""

from __future__ import annotations

import fcntl
import json
import os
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


@dataclass(slots=True)
class Record:
    """What is kept of an activity beside its log.

    Attributes:
        id: sorts by the moment of the beginning.
        state: ``running``, ``done``, ``refused`` (nothing was changed) or ``failed``.
        kind: what was done, such as ``push``.
        began: epoch seconds; as ``ended``, which is None until then.
        verdict: how it ended, in words.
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
        self._save()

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
        name = f"{time.strftime('%Y%m%d-%H%M%S', time.gmtime(now))}-{secrets.token_hex(2)}"
        return cls(directory, Record(name, kind, project, **asdict(push), by=by, state=RUNNING, began=now), output)

    def line(self, text: str) -> None:
        """Tell a line, and keep it."""
        self._log.write(text + "\n")
        self._log.flush()
        self._output(text)

    def end(self, state: str, verdict: str) -> None:
        """Nothing more comes."""
        self.record.state, self.record.verdict, self.record.ended = state, verdict, time.time()
        self._save()
        self._log.close()

    def _save(self) -> None:
        path = self._directory / f"{self.record.id}.json"
        replace_file(path, json.dumps(asdict(self.record), indent=2) + "\n")


def activities(directory: Path, environment: str = "") -> list[Record]:
    """All of them, the newest first; one whose process was killed has failed.

    Args:
        environment: of which alone; empty for all.
    """
    found = []
    for path in sorted(directory.glob("*.json"), reverse=True):
        record = _read(path)
        if record.state == RUNNING and not _is_held(path.with_suffix(".log")):
            record.state, record.verdict = FAILED, "its process ended without a word"
        # One that cannot be read may be of any.
        if not environment or record.environment in (environment, ""):
            found.append(record)
    return found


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
    if name not in {path.stem for path in directory.glob("*.json")}:
        raise InputError(f"there is no activity {name}", "trivet activity list")
    return (directory / f"{name}.log").read_text(encoding="utf-8")


def to_dict(record: Record) -> dict[str, Any]:
    """As JSON data."""
    return asdict(record)
