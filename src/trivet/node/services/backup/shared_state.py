# SPDX-License-Identifier: GPL-3.0-or-later
"""What all nodes know of the backups: small files on the shared volume, and two locks.

The store has the truth. These say in a moment what to ask it takes seconds.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application.releases import Store as Releases
from trivet.node.specs.backup import FOLDER

LAST, FAILED, PROVEN, UNPROVEN, SHIPPED = "last", "failed", "proven", "unproven", "shipped"
"""The last backup, why one failed since, the newest one that is proven, the last one that is known to be damaged, and
the last binary log in the store."""
GAP = "gap"
"""The backup that the binary logs of some node do not go on from."""
RUNNING = "running"
"""The backup that is being made. One that says nothing any more was broken off."""
TOLD_SECONDS = 15.0
"""How often it says that it goes on."""
PAUSE_SECONDS = 600.0
"""After one that failed the next is tried."""
NEVER = {"id": "", "began": 0.0, "ended": 0.0, "node": ""}
"""The last backup of data that have come from elsewhere: the next one is due."""
BACKUP, LOG = "backup", "log"
"""What one node does at a time."""


class Notes:
    """The files. Raises ``AgentError`` where the volume is not mounted."""

    def __init__(self, config: NodeConfig) -> None:
        self._releases = Releases(config)
        self._name = config.name

    @property
    def _folder(self) -> Path:
        self._releases.ready()
        folder = self._releases.directory / FOLDER
        folder.mkdir(mode=0o700, exist_ok=True)
        return folder

    def read(self, name: str) -> dict[str, Any] | None:
        """A note; None when there is none."""
        with contextlib.suppress(FileNotFoundError, ValueError):
            found: dict[str, Any] = json.loads((self._folder / f"{name}.json").read_text(encoding="utf-8"))
            return found
        return None

    def write(self, name: str, content: dict[str, Any]) -> None:
        """Have a note, in the place of the one before."""
        replace_file(self._folder / f"{name}.json", json.dumps(content), PRIVATE)

    def remove(self, name: str) -> None:
        """Have none of that name."""
        (self._folder / f"{name}.json").unlink(missing_ok=True)

    def failed(self, reason: str, pause: float = PAUSE_SECONDS) -> None:
        """Note that the last backup was not made, and have the next one tried after a pause in seconds."""
        now = time.time()
        self.write(FAILED, {"at": now, "node": self._name, "reason": reason, "again": now + pause})

    def gap(self) -> bool:
        """Whether the binary logs of some node do not go on from the last backup."""
        noted = self.read(GAP)
        return noted is not None and noted.get("backup") == (self.read(LAST) or {}).get("id")

    def waits(self) -> bool:
        """Whether the pause after a backup that failed goes on. One that lies ahead is over: the clock was set back."""
        failed = self.read(FAILED) or {}
        return bool(failed.get("at", 0) <= time.time() < failed.get("again", 0))

    @contextlib.contextmanager
    def running(self, owner: str, tell: Callable[[str], None]) -> Iterator[Callable[[str], None]]:
        """Have all nodes know how far a backup of this one is, until its end.

        Args:
            owner: who has it made.
            tell: takes a line of progress, as what is returned does.
        """
        note = {"node": self._name, "owner": owner, "began": time.time(), "step": "begins"}
        over = threading.Event()

        def keep() -> None:
            while not over.wait(TOLD_SECONDS):
                with contextlib.suppress(AgentError, OSError):
                    self.write(RUNNING, {**note, "at": time.time()})

        def told(text: str) -> None:
            note["step"] = text
            tell(text)

        self.write(RUNNING, {**note, "at": time.time()})
        keeper = threading.Thread(target=keep, daemon=True)
        keeper.start()
        try:
            yield told
        finally:
            over.set()
            keeper.join()
            with contextlib.suppress(AgentError, OSError):
                self.remove(RUNNING)

    @contextlib.contextmanager
    def alone(self, what: str) -> Iterator[bool]:
        """Whether no other node does this now, nor begins to until the end. A node that dies loses the lock."""
        with (self._folder / f"{what}.lock").open("a") as stream:
            try:
                fcntl.flock(stream, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                yield False
                return
            replace_file(self._folder / f"{what}.node", self._name, PRIVATE)
            yield True

    def doing(self, what: str) -> str:
        """The node that does it now, or did it last; empty when none ever did."""
        with contextlib.suppress(OSError):
            return (self._folder / f"{what}.node").read_text(encoding="utf-8")
        return ""
