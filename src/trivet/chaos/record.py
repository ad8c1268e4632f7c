# SPDX-License-Identifier: GPL-3.0-or-later
"""Record the active fault on disk, so that it can be reverted even if the run is killed."""

from __future__ import annotations

import fcntl
import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from trivet.chaos.scenario import Targets
from trivet.errors import InputError


class FaultRecord:
    """The fault record and the run lock in a lab's directory."""

    def __init__(self, directory: Path) -> None:
        self._file = directory / "chaos.json"
        self._lock = directory / "chaos.lock"

    def save(self, scenario: str, aim: Targets) -> None:
        """Durably record a fault. Call this before injecting it."""
        with self._file.open("w", encoding="utf-8") as stream:
            json.dump({"scenario": scenario, "victims": aim.victims, "others": aim.others}, stream)
            stream.flush()
            os.fsync(stream.fileno())

    def load(self) -> tuple[str, Targets] | None:
        """Return the unreverted fault, or None. A truncated record means that nothing was injected yet."""
        try:
            data = json.loads(self._file.read_text(encoding="utf-8"))
            return data["scenario"], Targets(tuple(data["victims"]), tuple(data["others"]))
        except (FileNotFoundError, ValueError, KeyError, TypeError):
            return None

    def clear(self) -> None:
        self._file.unlink(missing_ok=True)

    @contextmanager
    def lock(self) -> Iterator[None]:
        """Lock the lab against other chaos runs. Raise InputError if one is running."""
        with self._lock.open("w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError as error:
                raise InputError(f"trivet test chaos is already running on the lab in {self._file.parent}") from error
            yield
