# SPDX-License-Identifier: GPL-3.0-or-later
"""Merge this machine's activities and the runs journaled on the nodes into one history, and read their logs."""

from __future__ import annotations

import os
import socket
import time
from http import HTTPStatus
from pathlib import Path

from trivet.console_backend.caller import Caller
from trivet.console_backend.environments import Environments, EnvironmentView
from trivet.console_backend.wire import TAIL, TAIL_LINES, Data, Refused
from trivet.errors import InputError
from trivet.model.labels import label
from trivet.push.activity import RUNNING, Record, activity_ids, find
from trivet.text import escape_controls

CHUNK_BYTES = 2**19
MAX_LISTED = 50
MAX_SEARCHED = 2000
"""How many of the newest activities, across all projects, are searched."""
RUN_ID_SEPARATOR = "~"
"""Separates the environment from the journal in a run's ID."""


class History:
    """The activities and runs that a caller may see."""

    def __init__(self, directory: Path, environments: Environments) -> None:
        self._directory = directory
        self._environments = environments
        self._ended: dict[str, Record] = {}

    def records(self) -> list[Record]:
        """Return this machine's newest activities. Finished ones are cached."""
        cached = self._ended
        records = [
            item
            for name in activity_ids(self._directory)[:MAX_SEARCHED]
            if (item := cached.get(name) or find(self._directory, name))
        ]
        self._ended = {item.id: item for item in records if item.ended is not None}
        return records

    def recent(self, caller: Caller, environment: str = "") -> Data:
        """Return the latest activities of one environment or of all, newest first."""
        views = [self._environments.find(caller, environment)] if environment else list(self._environments.all(caller))
        projects = caller.projects
        visible = [item for item in self.records() if item.project in projects]
        records = [item for item in visible if not environment or item.environment == views[0].id][:MAX_LISTED]
        activities = [_describe_record(item) for item in records]
        for view in views:
            activities += [
                _describe_run(view, run) for run in view.runs if not any(_owns_run(item, run) for item in records)
            ]
        return {"activities": sorted(activities, key=lambda item: -item["began"])[:MAX_LISTED]}

    def get(self, caller: Caller, id: str) -> Data:
        return (
            _describe_run(*self._run(caller, id))
            if RUN_ID_SEPARATOR in id
            else _describe_record(self._record(caller, id))
        )

    def journal(self, caller: Caller, id: str) -> Data:
        """Return the journal lines for an activity's chart; empty if it did not change a cluster."""
        if RUN_ID_SEPARATOR in id:
            matches = [self._run(caller, id)]
        else:
            record = self._record(caller, id)
            views = (item for item in self._environments.all(caller) if item.id == record.environment)
            matches = [(view, run) for view in views for run in view.runs if _owns_run(record, run)]
        for view, run in matches:
            if view.watch and (journal := view.watch.journal(run)):
                return {"lines": journal["lines"], "running": journal["state"] == RUNNING}
        return {"lines": [], "running": bool(matches)}

    def log(self, caller: Caller, id: str, offset: int) -> Data:
        """Return a log chunk: ``lines``, the offsets ``begin`` and ``next``, and whether ``more`` may follow."""
        if offset < TAIL:
            raise InputError("the offset must not be negative")
        if RUN_ID_SEPARATOR in id:
            journal, begin = self.journal(caller, id), max(offset, 0)
            lines = [_format_line(line) for line in journal["lines"][begin:]]
            return {"lines": lines, "begin": begin, "next": begin + len(lines), "more": journal["running"]}
        # Read the state before the log, so that no line written just before the end is missed.
        running = self._record(caller, id).state == RUNNING
        path = self._directory / f"{id}.log"
        if not path.is_file():
            return {"lines": [], "begin": 0, "next": 0, "more": False}
        lines, begin, end = read_chunk(path, offset, ended=not running)
        return {"lines": lines, "begin": begin, "next": end, "more": running or end < path.stat().st_size}

    def _record(self, caller: Caller, id: str) -> Record:
        record = find(self._directory, id)
        if record is None or record.project not in caller.projects:
            raise _not_found(id)
        return record

    def _run(self, caller: Caller, id: str) -> tuple[EnvironmentView, Data]:
        environment, _, journal = id.partition(RUN_ID_SEPARATOR)
        view = self._environments.find(caller, environment)
        for run in view.runs:
            if run["id"] == journal:
                return view, run
        raise _not_found(id)


def read_chunk(path: Path, offset: int, *, ended: bool) -> tuple[list[str], int, int]:
    """Return a log's complete lines with control characters escaped, and the offsets before and after them.

    Args:
        ended: The log is finished, so a last line without a newline is complete.
    """
    with path.open("rb") as file:
        size = os.fstat(file.fileno()).st_size
        begin = file.seek(max(0, size - CHUNK_BYTES) if offset == TAIL else min(offset, size))
        data = file.read(CHUNK_BYTES)
    is_overlong_line = len(data) == CHUNK_BYTES and b"\n" not in data
    if not (is_overlong_line or (ended and begin + len(data) >= size)):
        data = data[: data.rfind(b"\n") + 1]
    end = begin + len(data)
    lines = data.removesuffix(b"\n").split(b"\n") if data else []
    if offset == TAIL:
        dropped = max(len(lines) - TAIL_LINES, 1 if begin and len(lines) > 1 else 0)
        begin += sum(len(line) + 1 for line in lines[:dropped])
        lines = lines[dropped:]
    # For a progress bar, keep only the text after the last carriage return.
    return (
        [escape_controls(line.rstrip(b"\r").rpartition(b"\r")[2].decode(errors="replace")) for line in lines],
        begin,
        end,
    )


def _not_found(id: str) -> Refused:
    return Refused(HTTPStatus.NOT_FOUND, f"activity not found: {id[:200]}", "list the activities")


def _owns_run(record: Record, run: Data) -> bool:
    """Return whether an activity's command was a run's last owner. Times are compared too, since PIDs are reused."""
    if not record.process or not run["began"] or not run["owner"].endswith(f"@{socket.gethostname()}:{record.process}"):
        return False
    return bool(
        run["began"] <= (record.ended or time.time()) and record.began <= run["began"] + (run["seconds"] or 0) + 1
    )


def _describe_record(record: Record) -> Data:
    keys = ("id", "kind", "project", "branch", "environment", "by", "token", "state", "began", "ended", "verdict")
    return {
        **{key: getattr(record, key) for key in keys},
        "what": record.what or f"{record.kind} {record.new[:7]}".strip(),
    }


def _describe_run(view: EnvironmentView, run: Data) -> Data:
    began = run["began"] or 0.0
    return {
        **{key: run[key] for key in ("kind", "what", "state")},
        "id": f"{view.id}{RUN_ID_SEPARATOR}{run['id']}",
        "project": view.project,
        "branch": view.branch,
        "environment": view.id,
        "by": run["owner"].partition(":")[0],
        "token": "",
        "began": began,
        "ended": None if run["state"] == RUNNING else began + (run["seconds"] or 0),
        "verdict": run["error"] or "",
    }


def _format_line(line: Data) -> str:
    parts = [
        label(str(line[key])) if key in ("step", "state") else str(line[key])
        for key in ("node", "step", "kind", "when", "state", "text", "error")
        if line.get(key)
    ]
    duration = [f"in {line['seconds']} s"] if line.get("seconds") else []
    return escape_controls(" ".join([time.strftime("%H:%M:%S ", time.gmtime(line.get("at", 0))), *parts, *duration]))
