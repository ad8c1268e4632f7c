# SPDX-License-Identifier: GPL-3.0-or-later
"""Two histories as one list: the activities of this machine, and the runs that the nodes remember."""

from __future__ import annotations

import socket
import time
from http import HTTPStatus
from itertools import islice
from pathlib import Path

from trivet.console_backend import logs
from trivet.console_backend.caller import Caller
from trivet.console_backend.environments import EnvironmentView, Places
from trivet.console_backend.wire import TAIL, Data, Refused
from trivet.errors import InputError
from trivet.push.activity import RUNNING, Record, find, names
from trivet.text import visible

SHOWN = 50
SEARCHED = 2000
"""Of the newest activities of all projects."""
BETWEEN = "~"
"""In the id of a run, between its environment and its journal."""


class History:
    """What was done, for those who may see it."""

    def __init__(self, directory: Path, places: Places) -> None:
        self._directory = directory
        self._places = places
        self._ended: dict[str, Record] = {}

    def records(self) -> list[Record]:
        """The newest activities of this machine. One that has ended is read once."""
        known = self._ended
        found = [
            item
            for name in names(self._directory)[:SEARCHED]
            if (item := known.get(name) or find(self._directory, name))
        ]
        self._ended = {item.id: item for item in found if item.ended is not None}
        return found

    def listed(self, caller: Caller, environment: str = "") -> Data:
        """The last ones, of an environment or of all; the newest first."""
        places = [self._places.named(caller, environment)] if environment else list(self._places.all(caller))
        projects = caller.projects
        mine = (item for item in self.records() if item.project in projects)
        records = list(islice((item for item in mine if not environment or item.environment == places[0].id), SHOWN))
        found = [_of_record(item) for item in records]
        for place in places:
            found += [_of_run(place, run) for run in place.runs if not any(_made(item, run) for item in records)]
        return {"activities": sorted(found, key=lambda item: -item["began"])[:SHOWN]}

    def one(self, caller: Caller, id: str) -> Data:
        """An activity or a run."""
        return _of_run(*self._run(caller, id)) if BETWEEN in id else _of_record(self._record(caller, id))

    def journal(self, caller: Caller, id: str) -> Data:
        """The lines that the nodes keep of it, which draw its chart; none where it changed no cluster."""
        if BETWEEN in id:
            found = [self._run(caller, id)]
        else:
            record = self._record(caller, id)
            places = (item for item in self._places.all(caller) if item.id == record.environment)
            found = [(place, run) for place in places for run in place.runs if _made(record, run)]
        for place, run in found:
            if place.watch and (read := place.watch.journal(run)):
                return {"lines": read["lines"], "running": read["state"] == RUNNING}
        return {"lines": [], "running": bool(found)}

    def log(self, caller: Caller, id: str, offset: int) -> Data:
        """A piece of its log: ``lines``, the offsets ``begin`` and ``next``, and whether ``more`` may come."""
        if offset < TAIL:
            raise InputError("an offset is not negative")
        if BETWEEN in id:
            read, begin = self.journal(caller, id), max(offset, 0)
            lines = [_in_words(line) for line in read["lines"][begin:]]
            return {"lines": lines, "begin": begin, "next": begin + len(lines), "more": read["running"]}
        # The state first: what is written before the end is then read, too.
        running = self._record(caller, id).state == RUNNING
        path = self._directory / f"{id}.log"
        if not path.is_file():
            return {"lines": [], "begin": 0, "next": 0, "more": False}
        lines, begin, end = logs.piece(path, offset, ended=not running)
        return {"lines": lines, "begin": begin, "next": end, "more": running or end < path.stat().st_size}

    def _record(self, caller: Caller, id: str) -> Record:
        found = find(self._directory, id)
        if found is None or found.project not in caller.projects:
            raise _unknown(id)
        return found

    def _run(self, caller: Caller, id: str) -> tuple[EnvironmentView, Data]:
        environment, _, journal = id.partition(BETWEEN)
        place = self._places.named(caller, environment)
        for run in place.runs:
            if run["id"] == journal:
                return place, run
        raise _unknown(id)


def _unknown(id: str) -> Refused:
    return Refused(HTTPStatus.NOT_FOUND, f"there is no activity {id[:200]}", "list the activities")


def _made(record: Record, run: Data) -> bool:
    """Whether the command of an activity was the last runner of a run. The ids of processes come again."""
    if not record.process or not run["began"] or not run["owner"].endswith(f"@{socket.gethostname()}:{record.process}"):
        return False
    return bool(
        run["began"] <= (record.ended or time.time()) and record.began <= run["began"] + (run["seconds"] or 0) + 1
    )


def _of_record(record: Record) -> Data:
    kept = ("id", "kind", "project", "branch", "environment", "by", "token", "state", "began", "ended", "verdict")
    return {
        **{key: getattr(record, key) for key in kept},
        "what": record.what or f"{record.kind} {record.new[:7]}".strip(),
    }


def _of_run(place: EnvironmentView, run: Data) -> Data:
    began = run["began"] or 0.0
    return {
        **{key: run[key] for key in ("kind", "what", "state")},
        "id": f"{place.id}{BETWEEN}{run['id']}",
        "project": place.project,
        "branch": place.branch,
        "environment": place.id,
        "by": run["owner"].partition(":")[0],
        "token": "",
        "began": began,
        "ended": None if run["state"] == RUNNING else began + (run["seconds"] or 0),
        "verdict": run["error"] or "",
    }


def _in_words(line: Data) -> str:
    words = [str(line[key]) for key in ("node", "step", "kind", "when", "state", "text", "error") if line.get(key)]
    took = [f"in {line['seconds']} s"] if line.get("seconds") else []
    return visible(" ".join([time.strftime("%H:%M:%S ", time.gmtime(line.get("at", 0))), *words, *took]))
