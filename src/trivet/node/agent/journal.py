# SPDX-License-Identifier: GPL-3.0-or-later
"""This node's copy of the run journals: one JSON line per event.

Every node stores a copy, so any operator can read and resume a change whose runner has died. The runner numbers the
lines (``seq``). Appending a line twice is harmless, and a reader fills one node's gaps from the other nodes' copies.
"""

from __future__ import annotations

import argparse
import contextlib
import fcntl
import json
import os
import re
import statistics
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_group
from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.specs import host

JOURNAL_DIRECTORY = host.JOURNAL_DIRECTORY.default
RETAINED_JOURNALS = 50
"""Applies to changes and to other runs separately, so that many converges do not displace a rollout's journal."""
FINAL_KINDS = {
    "done": "done",
    "aborted": "aborted",
    "rolled back": "rolled back",
    "refused": "refused",
    "run failed": "failed",
}
"""The line kinds that end a run, and the resulting state. A failed step does not end a change."""
OPEN_STATES = ("running", "halted")
"""States of an unfinished run. Only the lease shows whether its runner is alive."""

Line = Mapping[str, Any]


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "journal", "manage this node's copy of the journals")
    append = add_command(commands, "append", run_append, "append lines, skipping those that exist")
    append.add_argument("id", type=journal_id)
    append.add_argument("lines", nargs="+", metavar="JSON", help="JSON objects, each with a seq")
    read = add_command(commands, "read", run_read, "print the lines of a journal")
    read.add_argument("id", type=journal_id)
    add_command(commands, "list", run_list, "list the journals, oldest first")
    stop = add_command(commands, "stop", run_stop, "ask the runner of a change to stop at its next safe point")
    stop.add_argument("id", type=journal_id)
    stop.add_argument("--by", required=True, help="who requests the stop")


def journal_id(text: str) -> str:
    """Validate a journal id, so that it cannot escape the directory."""
    if not re.fullmatch(r"[0-9A-Za-z][0-9A-Za-z@:._-]{0,120}", text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a valid journal id")
    return text


def run_append(args: argparse.Namespace, _config: Config) -> Response:
    """Append lines and sync them to disk. The response includes any pending stop request."""
    lines = [json.loads(line) for line in args.lines]
    if not all(map(_is_line, lines)):
        raise AgentError("every journal line must be an object with an integer seq")
    path = _path(args.id)
    is_new = not path.exists()
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("a+", encoding="utf-8", errors="replace") as stream:
        fcntl.flock(stream, fcntl.LOCK_EX)
        stream.seek(0)
        text = stream.read()
        existing = {line["seq"]: line for line in parse(text)}
        # A power failure may have left an incomplete last line.
        separator = "\n" if text and not text.endswith("\n") else ""
        # Detect a runner that has lost the lease without noticing. Only the newest line is compared: an earlier one may
        # be from a killed runner, if this node was unreachable when the run was resumed. That line is kept.
        newest = lines[-1]
        if existing.get(newest["seq"], newest) != newest:
            raise AgentError(f"line {newest['seq']} of {args.id} was already written by another runner")
        missing = [line for line in lines if line["seq"] not in existing]
        if missing:
            stream.write(separator + "".join(json.dumps(line) + "\n" for line in missing))
            stream.flush()
            os.fsync(stream.fileno())
    if any(line.get("kind") == "resumed" for line in missing):
        _stop_request(args.id).unlink(missing_ok=True)
    if is_new:
        _remove_old_journals()
    return {"id": args.id, "appended": len(missing), "stop_requested_by": _stop_requester(args.id)}


def run_read(args: argparse.Namespace, _config: Config) -> Response:
    return {"id": args.id, "lines": read(_path(args.id))}


def run_stop(args: argparse.Namespace, _config: Config) -> Response:
    """Store a stop request, which the runner receives with its next append. Resuming the run removes it."""
    if not _path(args.id).exists():
        raise AgentError(f"there is no journal {args.id} on this node")
    _stop_request(args.id).write_text(args.by, encoding="utf-8")
    return {"id": args.id, "stop_requested_by": args.by}


def run_list(_args: argparse.Namespace, _config: Config) -> Response:
    return {"journals": _summaries()}


def read(path: Path) -> list[dict[str, Any]]:
    """Read the complete lines of a journal file, if it exists."""
    return parse(path.read_text(encoding="utf-8", errors="replace")) if path.exists() else []


def parse(text: str) -> list[dict[str, Any]]:
    """Parse a journal, ordered by ``seq``. Skip incomplete lines."""
    lines = []
    for row in text.splitlines():
        with contextlib.suppress(ValueError):
            lines.append(json.loads(row))
    return merge([[line for line in lines if _is_line(line)]])


def _is_line(data: object) -> bool:
    return isinstance(data, dict) and isinstance(data.get("seq"), int)


def merge(copies: Iterable[Sequence[Line]]) -> list[dict[str, Any]]:
    by_seq: dict[int, dict[str, Any]] = {}
    for copy in copies:
        for line in copy:
            by_seq.setdefault(line["seq"], dict(line))
    return [by_seq[number] for number in sorted(by_seq)]


def is_change(change: Mapping[str, Any]) -> bool:
    """Return whether an interrupted run must be resumed before other runs may start.

    Converges, recoveries, cleanups and operator commands are simply run again.

    Args:
        change: ``change`` of a summary. Empty if the copy lacks the journal's start, which counts as a change.
    """
    return bool(change.get("resumable", True))


def state_of(lines: Sequence[Line]) -> str:
    """Return ``running`` (the runner may be dead), ``halted``, or the final state."""
    state = "running"
    for line in lines:
        kind = line.get("kind")
        if kind in FINAL_KINDS:
            return FINAL_KINDS[kind]
        if kind == "halted":
            state = "halted"
        elif kind in ("plan", "resumed", "begin"):
            state = "running"
    return state


def summary(name: str, lines: Sequence[Line]) -> dict[str, Any]:
    """Summarize a journal, including the median duration of each step, which plans use for their estimates.

    An unreadable journal gets an ``error`` key instead of raising, so that the others are still listed.
    """
    result = {**_summary(name, ()), "state": state_of(lines)}
    try:
        result = _summary(name, lines)
        check_format(lines)
    except (ValueError, TypeError, AttributeError) as error:
        result["error"] = f"cannot read the journal: {error}"
    return result


def check_format(lines: Sequence[Line]) -> None:
    """Raise ``ValueError`` for an unsupported format. Every line is checked: a newer Trivet may have resumed."""
    for line in lines:
        formats.JOURNAL.checked(line)


def _summary(name: str, lines: Sequence[Line]) -> dict[str, Any]:
    plan = next((line for line in lines if line.get("kind") == "plan"), {})
    owners = [line["owner"] for line in lines if "owner" in line]
    seconds: dict[str, list[float]] = {}
    for line in lines:
        if line.get("kind") == "end":
            seconds.setdefault(str(line.get("step")), []).append(float(line.get("seconds", 0.0)))
    last: Line = lines[-1] if lines else {}
    return {
        "id": name,
        "owner": owners[-1] if owners else "unknown",
        "state": state_of(lines),
        "change": plan.get("plan", {}).get("change", {}),
        "began": lines[0].get("at") if lines else None,
        "last": last.get("at"),
        "seconds": {step: round(statistics.median(values), 1) for step, values in seconds.items()},
        "result": last.get("result"),
        "error": last.get("error"),
    }


def _path(name: str) -> Path:
    return JOURNAL_DIRECTORY / f"{name}.jsonl"


def _stop_request(name: str) -> Path:
    return JOURNAL_DIRECTORY / f"{name}.stop"


def _stop_requester(name: str) -> str | None:
    try:
        return _stop_request(name).read_text(encoding="utf-8")
    except FileNotFoundError:
        return None


def _summaries() -> list[dict[str, Any]]:
    # Names start with a timestamp, so this order is chronological.
    names = sorted(path.stem for path in JOURNAL_DIRECTORY.glob("*.jsonl"))
    return [summary(name, read(_path(name))) for name in names]


def _remove_old_journals() -> None:
    """Remove old journals, except those of unfinished changes."""
    summaries = _summaries()
    changes = [item for item in summaries if is_change(item["change"])]
    others = [item for item in summaries if not is_change(item["change"])]
    finished = [item for item in changes[:-RETAINED_JOURNALS] if item["state"] not in OPEN_STATES]
    for item in (*finished, *others[:-RETAINED_JOURNALS]):
        _path(item["id"]).unlink(missing_ok=True)
        _stop_request(item["id"]).unlink(missing_ok=True)
