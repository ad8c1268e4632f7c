# SPDX-License-Identifier: GPL-3.0-or-later
"""Flags stored as one small file each, with an owner and an expiry. They survive a reboot."""

from __future__ import annotations

import contextlib
import json
import os
import time
from dataclasses import asdict, dataclass
from pathlib import Path

from trivet.node.common.atomic import replace_file

UNKNOWN_OWNER = "unknown"
"""Shown for a flag that records no owner."""


@dataclass(frozen=True)
class Flag:
    """A flag's owner, start and expiry. Times are epoch seconds."""

    owner: str
    since: float
    expires: float


class FlagFiles:
    """A directory with the flags of one kind. Each file is named after the flag's subject."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def names(self) -> list[str]:
        """List all flag names, including expired and unreadable flags."""
        with contextlib.suppress(FileNotFoundError):
            # Names with a dot are temporary files.
            return sorted(path.name for path in self.directory.iterdir() if "." not in path.name)
        return []

    def read(self, name: str) -> Flag | None:
        """Return a flag even if it has expired, or None if it is missing or unreadable."""
        path = f"{self.directory}/{name}"
        # Called for every agent check, and the file rarely exists. This test is cheaper than an exception.
        if not os.access(path, os.F_OK):
            return None
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            data = json.loads(Path(path).read_bytes())
            return Flag(str(data["owner"]), float(data["since"]), float(data["expires"]))
        return None

    def get(self, name: str, now: float | None = None) -> Flag | None:
        """Return an active flag, or None if it is missing, unreadable or expired."""
        flag = self.read(name)
        return flag if flag and flag.expires > (time.time() if now is None else now) else None

    def set(self, name: str, owner: str, seconds: float) -> Flag:
        """Set or replace a flag that expires after ``seconds``. Renewing an owner's flag keeps its start time."""
        now = time.time()
        existing = self.get(name, now)
        since = existing.since if existing and existing.owner == owner else now
        flag = Flag(owner=owner, since=since, expires=now + seconds)
        self.directory.mkdir(parents=True, exist_ok=True)
        replace_file(self.directory / name, json.dumps(asdict(flag)))
        return flag

    def clear(self, name: str) -> bool:
        """Remove a flag, and return whether it existed."""
        try:
            (self.directory / name).unlink()
        except FileNotFoundError:
            return False
        return True

    def remove_expired(self) -> list[str]:
        """Remove the expired flags, and return their names."""
        now = time.time()
        expired = [name for name in self.names() if (flag := self.read(name)) and flag.expires <= now]
        return [name for name in expired if self.clear(name)]
