# SPDX-License-Identifier: GPL-3.0-or-later
"""What the integrity check has seen, and the changes that wait for an operator. Only root can read or write it."""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.health import formats

FILE, LOCK = "integrity.json", "integrity.lock"
MAX_TEXT = 160
MAX_DETAILS = 8
MAX_CHANGES_PER_KIND = 500
"""Per kind, so that many files cannot displace an administrator."""


def digest(data: str | bytes) -> str:
    return hashlib.sha256(data.encode(errors="surrogateescape") if isinstance(data, str) else data).hexdigest()[:20]


def printable(text: str) -> str:
    """Shorten untrusted text to one line without control characters. Long texts stay distinct."""
    short = text if len(text) <= MAX_TEXT else f"{text[:MAX_TEXT]}... {digest(text)}"
    return "".join(character if character.isprintable() else ascii(character)[1:-1] for character in short)


@dataclass
class Item:
    """A row or a file.

    Attributes:
        details: Such as ``role 1`` or ``host example.org``. A new detail is a change, and a removed one is not.
    """

    kind: str
    name: str
    details: set[str] = field(default_factory=set)


@dataclass
class Baseline:
    """The state that the nodes share. Times are epoch seconds.

    Attributes:
        seen: The details of each item, by source (a database, or the files) and key.
        changes: Those that nobody has accepted, by ID, oldest first.
        omitted: How many more there were.
        cursor: Where the scan of the files continues. Empty after a complete one.
        scanned: When a scan of the files last reached their end.
        errors: What the last check could not read.
        failing_since: When the errors began; 0 without errors.
        alerts: Those that some receiver has not got yet.
    """

    seen: dict[str, dict[str, list[str]]] = field(default_factory=dict)
    changes: dict[str, dict[str, Any]] = field(default_factory=dict)
    omitted: int = 0
    checked: float = 0.0
    cursor: str = ""
    scanned: float = 0.0
    errors: list[str] = field(default_factory=list)
    failing_since: float = 0.0
    is_failure_reported: bool = False
    alerts: list[dict[str, Any]] = field(default_factory=list)
    payments: dict[str, Any] = field(default_factory=dict)

    def compare(self, source: str, items: Mapping[str, Item], now: float, *, is_first: bool) -> list[dict[str, Any]]:
        """Remember the items, and return the changes that are not listed yet."""
        seen, changes = self.seen.setdefault(source, {}), []
        for key, item in items.items():
            # Hosts come first, because only a few details are shown.
            added = sorted(item.details.difference(seen.get(key, ())), key=lambda text: (text[:5] != "host ", text))
            name = digest(json.dumps([source, key, added]))[:12]
            if added and not is_first and name not in self.changes:
                more = [f"{len(added) - MAX_DETAILS} more"] if len(added) > MAX_DETAILS else []
                what = f"{'changed' if key in seen else 'new'} {item.kind} {printable(item.name)}"
                description = f"{what}: {', '.join([*added[:MAX_DETAILS], *more])}"
                self.changes[name] = {"id": name, "at": now, "kind": item.kind, "description": description}
                changes.append(self.changes[name])
            seen[key] = sorted(item.details)
        self._omit_oldest()
        return changes

    def forget(self, source: str, keys: Iterable[str]) -> None:
        """Forget removed items, so that their return is a change."""
        for key in list(keys):
            del self.seen[source][key]

    def _omit_oldest(self) -> None:
        counts: Counter[str] = Counter()
        for name, change in reversed(list(self.changes.items())):
            counts[change["kind"]] += 1
            if counts[change["kind"]] > MAX_CHANGES_PER_KIND:
                del self.changes[name]
                self.omitted += 1


def load(directory: Path) -> Baseline:
    """Raise ``OSError`` or ``ValueError`` if the file is unreadable: a new baseline would hide changes."""
    # GlusterFS can fail to open a file that another node has just replaced, so a failed open does not prove absence.
    if directory / FILE not in directory.iterdir():
        return Baseline()
    try:
        data = formats.INTEGRITY_BASELINE.checked(json.loads((directory / FILE).read_text(encoding="utf-8")))
    except ValueError as error:
        raise ValueError(f"cannot read {directory / FILE}: {error}") from error
    return Baseline(**formats.known_keys(Baseline, data))


def save(directory: Path, baseline: Baseline) -> None:
    replace_file(directory / FILE, json.dumps(vars(baseline)), PRIVATE)


@contextlib.contextmanager
def locked(directory: Path, *, wait: bool = True) -> Iterator[Baseline]:
    """Exclude the other nodes, and yield the baseline. Without ``wait``, raise ``BlockingIOError`` if it is locked."""
    with (directory / LOCK).open("a") as stream:
        fcntl.flock(stream, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
        yield load(directory)
