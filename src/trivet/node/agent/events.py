# SPDX-License-Identifier: GPL-3.0-or-later
"""This node's event journal: failures, and the agent's decisions and repairs. Append-only JSON lines.

The file is rotated by size, and the oldest rotated file is removed.
"""

from __future__ import annotations

import argparse
import fcntl
import json
import os
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from trivet.node.common.arguments import Config, Response, Subparsers, add_command
from trivet.node.specs import host

EVENTS_DIRECTORY = host.EVENTS_DIRECTORY.default
CURRENT_FILE = "events.jsonl"
MAX_FILE_BYTES = 1024 * 1024
MAX_ROTATED_FILES = 4
"""Rotated files, not counting the current one."""

Event = dict[str, Any]


def add_commands(subparsers: Subparsers) -> None:
    events = add_command(subparsers, "events", run_events, "list failures and repairs on this node")
    events.add_argument("--since", type=float, default=0.0, metavar="EPOCH", help="only events after this time")


def run_events(args: argparse.Namespace, config: Config) -> Response:
    return {"node": config["name"], "events": list(EventJournal(EVENTS_DIRECTORY).read(args.since))}


class EventJournal:
    """The event files in a directory. Safe for concurrent writers."""

    def __init__(self, directory: Path, max_bytes: int = MAX_FILE_BYTES, max_rotated: int = MAX_ROTATED_FILES) -> None:
        self._directory = directory
        self._max_bytes = max_bytes
        self._max_rotated = max_rotated

    def append(self, node: str, kind: str, **values: Any) -> Event:
        """Append an event, and sync it to disk."""
        event = {"at": round(time.time(), 3), "node": node, "kind": kind, **values}
        self._directory.mkdir(parents=True, exist_ok=True)
        # Lock a separate file, because rotation renames the journal.
        with (self._directory / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self._rotate()
            with self._file(0).open("a+", encoding="utf-8") as stream:
                stream.write(
                    ("" if _ends_with_newline(self._file(0)) else "\n") + json.dumps(event, default=str) + "\n"
                )
                stream.flush()
                os.fsync(stream.fileno())
        return event

    def read(self, since: float = 0.0) -> Iterator[Event]:
        """Yield the events after ``since`` (epoch seconds), oldest first. Skip incomplete lines."""
        for number in range(self._max_rotated, -1, -1):
            try:
                text = self._file(number).read_text(encoding="utf-8", errors="replace")
            except FileNotFoundError:
                continue
            yield from (event for row in text.splitlines() if (event := _parse_event(row)) and event["at"] > since)

    def _file(self, number: int) -> Path:
        return self._directory / (CURRENT_FILE if number == 0 else f"events.{number}.jsonl")

    def _rotate(self) -> None:
        try:
            if self._file(0).stat().st_size < self._max_bytes:
                return
        except FileNotFoundError:
            return
        for number in range(self._max_rotated, 0, -1):
            if self._file(number - 1).exists():
                self._file(number - 1).replace(self._file(number))


def _ends_with_newline(path: Path) -> bool:
    """Return false if the last line is incomplete, as after a power failure."""
    with path.open("rb") as file:
        if file.seek(0, os.SEEK_END) == 0:
            return True
        file.seek(-1, os.SEEK_END)
        return file.read(1) == b"\n"


def _parse_event(row: str) -> Event | None:
    try:
        event = json.loads(row)
    except ValueError:
        return None
    return event if isinstance(event, dict) and isinstance(event.get("at"), int | float) else None
