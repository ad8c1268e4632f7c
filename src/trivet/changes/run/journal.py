# SPDX-License-Identifier: GPL-3.0-or-later
"""The journal of a run: one JSON line before and after each step on each node.

Each line is written to every node (``trivet-agent journal``) and to a local copy. A step that reduces the cluster's
capacity starts only after a majority of nodes has stored its line, so any later majority read includes it. A step that
restores capacity needs no majority: it is idempotent, and a node must be able to return while another is down.
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.changes.run.copies import JournalCopies, Line
from trivet.changes.run.directories import journal_file, journals_directory
from trivet.errors import ChangeHalted
from trivet.node.agent.journal import OPEN_STATES, RETAINED_JOURNALS, check_format, is_change, merge, read

Summaries = Mapping[str, list[dict[str, Any]]]


@dataclass(frozen=True, slots=True)
class StepTime:
    node: str
    step: str
    seconds: float


class Journal:
    """A journal that is open for writing. Its id starts with its creation time."""

    def __init__(self, id: str, copies: JournalCopies, path: Path, lines: list[Line]) -> None:
        self.id = id
        self.path = path
        self.lines = lines
        self.stop_requested_by: str | None = None
        self._copies = copies
        self._local_only = False
        self._unsent: dict[str, list[Line]] = {name: [] for name in copies.nodes}
        path.parent.mkdir(parents=True, exist_ok=True)

    @classmethod
    def begin(cls, label: str, owner: str, copies: JournalCopies) -> Journal:
        stamp = time.strftime("%Y%m%d-%H%M%S", time.gmtime())
        name = f"{stamp}-{owner.replace('/', '-')}"
        directory = journals_directory(label)
        # This process may have started another run within the same second.
        names = [name, *(f"{name}-{number}" for number in range(2, 100))]
        unused = next(name for name in names if not (directory / f"{name}.jsonl").exists())
        return cls(unused, copies, directory / f"{unused}.jsonl", [])

    @classmethod
    def reopen(cls, label: str, id: str, copies: JournalCopies) -> Journal:
        """Open an existing journal to continue it.

        Lines that exist only locally, for example after a network failure, are sent to the nodes with the next write.

        Raises:
            ChangeHalted: no majority of nodes is reachable, or the journal has a newer format.
        """
        journal = cls.merge_copies(label, id, copies)
        try:
            check_format(journal.lines)
        except ValueError as error:
            raise ChangeHalted(f"cannot read journal {id}: {error}") from error
        return journal

    @classmethod
    def merge_copies(cls, label: str, id: str, copies: JournalCopies) -> Journal:
        """Merge all copies of a journal without checking its format. Requires a majority of nodes."""
        path = journal_file(label, id)
        local = read(path)
        node_copies = copies.read(id)
        _require_majority(len(node_copies), copies, "read")
        lines = merge([*node_copies.values(), local])
        journal = cls(id, copies, path, lines)
        path.write_text("".join(json.dumps(line) + "\n" for line in lines), encoding="utf-8")
        for name in copies.nodes:
            present = {line["seq"] for line in node_copies.get(name, [])}
            journal._unsent[name] = [line for line in lines if line["seq"] not in present]
        return journal

    @property
    def plan(self) -> Any:
        """The plan that the run recorded, as JSON data."""
        return next(line for line in self.lines if line["kind"] == "plan")["plan"]

    def write_locally_only(self) -> None:
        """Write only to the local copy from now on: once the lease is lost, another runner may append to the nodes."""
        self._local_only = True

    def send_missing_lines(self) -> None:
        self._send({name: lines for name, lines in self._unsent.items() if lines})

    def write(self, kind: str, *, majority: bool = False, **values: Any) -> None:
        """Append one line and wait until it is on disk locally and on the reachable nodes.

        Raises:
            ChangeHalted: ``majority`` is set and no majority of nodes stored the line.
        """
        line: Line = {"seq": self.lines[-1]["seq"] + 1 if self.lines else 1, "at": round(time.time(), 3), "kind": kind}
        line.update(json.loads(json.dumps(values, default=str)))
        self.lines.append(line)
        with self.path.open("a", encoding="utf-8") as stream:
            stream.write(json.dumps(line) + "\n")
            stream.flush()
            os.fsync(stream.fileno())
        for unsent in self._unsent.values():
            unsent.append(line)
        if self._local_only:
            return
        acknowledged = self._send(self._unsent)
        if majority:
            _require_majority(acknowledged, self._copies, "written")

    def _send(self, unsent: Mapping[str, list[Line]]) -> int:
        """Append to the nodes' copies and return how many nodes stored all lines."""
        acknowledged = self._copies.append(self.id, {name: list(lines) for name, lines in unsent.items()})
        for name, stop in acknowledged.items():
            self._unsent[name] = []
            self.stop_requested_by = stop or self.stop_requested_by
        return len(acknowledged)


def reconcile_journals(label: str, copies: JournalCopies) -> None:
    """Complete the nodes' copies of earlier journals where they differ. Requires a majority of nodes.

    A killed runner may have written its last line to only one node, and a replacement machine has only the end of a
    journal. Replacing the next node could lose such a line, and a finished change would then appear interrupted.
    """
    for name in _divergent_journals(copies.summaries()):
        Journal.merge_copies(label, name, copies).send_missing_lines()


def _divergent_journals(summaries_by_node: Summaries) -> list[str]:
    """Return the ids of change journals whose copies differ, ignoring those old enough to have been pruned."""
    changes = {
        name: copies
        for name, copies in _by_journal(summaries_by_node).items()
        if all(is_change(copy["change"]) for copy in copies)
    }
    return [
        name
        for name in sorted(changes)[-RETAINED_JOURNALS:]
        if len(changes[name]) < len(summaries_by_node)
        or len({(copy["state"], copy["last"]) for copy in changes[name]}) > 1
    ]


def _require_majority(node_count: int, copies: JournalCopies, action: str) -> None:
    if node_count <= len(copies.nodes) // 2:
        raise ChangeHalted(
            f"the journal could be {action} on only {node_count} of {len(copies.nodes)} nodes; a majority is required"
        )


def list_changes(copies: JournalCopies) -> list[dict[str, Any]]:
    """Return the summaries of the runs that are changes, newest first."""
    return [item for item in newest_first(copies.summaries()) if is_change(item["change"])]


def unfinished_changes(copies: JournalCopies) -> list[dict[str, Any]]:
    """Return those of :func:`list_changes` that are unfinished, and so block other changes."""
    return [item for item in list_changes(copies) if item["state"] in OPEN_STATES]


def newest_first(summaries_by_node: Summaries) -> list[dict[str, Any]]:
    """Merge the nodes' journal summaries, newest journal first.

    The copy with the latest line wins. A replacement machine lacks the plan, which is taken from another copy.
    """
    copies = _by_journal(summaries_by_node)
    merged = [_merge_summaries(copies[name]) for name in sorted(copies, reverse=True)]
    reverted = {item["change"].get("rolls_back") for item in merged if item["state"] == "done"}
    return [
        {**item, "state": "rolled back"} if item["id"] in reverted and item["state"] in OPEN_STATES else item
        for item in merged
    ]


def unclosed_rolled_back(summaries_by_node: Summaries) -> list[str]:
    """Return the ids of journals that were rolled back but are still open because the runner died too early."""
    copies = _by_journal(summaries_by_node)
    return [
        item["id"]
        for item in newest_first(summaries_by_node)
        if item["state"] == "rolled back" and any(copy["state"] in OPEN_STATES for copy in copies[item["id"]])
    ]


def _by_journal(summaries_by_node: Summaries) -> dict[str, list[dict[str, Any]]]:
    copies: dict[str, list[dict[str, Any]]] = {}
    for summaries in summaries_by_node.values():
        for summary in summaries:
            copies.setdefault(summary["id"], []).append(summary)
    return copies


def _merge_summaries(copies: list[dict[str, Any]]) -> dict[str, Any]:
    newest = max(copies, key=lambda copy: copy["last"] or 0)
    planned = next((copy for copy in copies if copy["change"]), newest)
    seconds = max(copies, key=lambda copy: len(copy["seconds"]))["seconds"]
    return {**newest, "change": planned["change"], "began": planned["began"], "seconds": seconds}
