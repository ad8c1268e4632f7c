# SPDX-License-Identifier: GPL-3.0-or-later
"""List and read an environment's runs: changes, converges, recoveries, cleanups and operators' commands.

Local journals are merged with the nodes' copies. Only the controller knows of a run that started before a majority of
nodes had an agent, or of the end of a run that lost its network connection.
"""

from __future__ import annotations

import os
import socket
import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any

from trivet.changes.run.copies import Line, NodeJournals
from trivet.changes.run.directories import journal_file, journal_ids
from trivet.changes.run.journal import newest_first
from trivet.changes.run.lease import query_votes
from trivet.errors import InputError
from trivet.machines.remote import Nodes
from trivet.node.agent.journal import merge, read, summary

INTERRUPTED = "broken off"
UNKNOWN = "unknown"
FINAL_STATES = ("done", "failed", "aborted", "rolled back", "refused")
THIS_MACHINE = ""
"""Pseudo node name for the local copies of the journals."""


@dataclass(frozen=True, slots=True)
class RunSummary:
    """Summary of a run.

    Attributes:
        kind: the type of run, in one word.
        what: its description.
        owner: who last ran it.
        began: start time in epoch seconds; None if no copy has the first line.
        seconds: its duration, or the time elapsed if it is still running.
        state: ``running``, ``halted`` (waiting to be resumed), ``broken off`` (interrupted: its runner died),
            ``unknown`` (unfinished, and too few nodes respond to identify the lease holder), or its final state.
        error: why it failed or halted.
        result: data specific to its kind.
    """

    id: str
    kind: str
    what: str
    owner: str
    began: float | None
    seconds: float | None
    state: str
    error: str | None
    result: Any

    @property
    def over(self) -> bool:
        """Whether the run has reached a final state."""
        return self.state in FINAL_STATES

    def to_dict(self) -> dict[str, Any]:
        """Return the summary as JSON data."""
        return asdict(self)


@dataclass(frozen=True, slots=True)
class RunDetails:
    """A run with its journal."""

    summary: RunSummary
    lines: tuple[Line, ...]

    def to_dict(self) -> dict[str, Any]:
        """Return the summary and the journal lines as JSON data."""
        return {**self.summary.to_dict(), "lines": list(self.lines)}


def list_runs(nodes: Nodes, limit: int) -> tuple[RunSummary, ...]:
    """Return at most ``limit`` runs, newest first."""
    label = nodes.environment.label
    summaries_by_node = NodeJournals(nodes).summaries()
    runs = newest_first({**summaries_by_node, THIS_MACHINE: _local_summaries(label, limit)})[:limit]
    liveness = _RunLiveness(nodes, runs)
    return tuple(_summary(item, liveness.state(item)) for item in runs)


def read_run(nodes: Nodes, id: str) -> RunDetails:
    """Return one run with its journal. Raise InputError if no reachable node and no local copy has it."""
    label = nodes.environment.label
    copies = [*NodeJournals(nodes).read(id).values(), _local_lines(label, id)]
    lines = merge(copies)
    if not lines:
        raise InputError(f"{nodes.environment.name} has no run {id}", f"trivet activity runs {label}")
    item = summary(id, lines)
    return RunDetails(_summary(item, _RunLiveness(nodes, [item]).state(item)), tuple(lines))


class _RunLiveness:
    """Determines whether unfinished runs are still alive, from the lease or, without one, from the process."""

    def __init__(self, nodes: Nodes, runs: list[dict[str, Any]]) -> None:
        self._label = nodes.environment.label
        self._owners: set[str] = set()
        self._known = False
        if any(item["state"] == "running" for item in runs):
            node_votes = query_votes(nodes)
            self._owners = {vote.owner for vote in node_votes.values() if vote is not None}
            self._known = len(node_votes) > len(nodes.environment.nodes) // 2

    def state(self, item: Mapping[str, Any]) -> str:
        """Return a run's state, distinguishing running from interrupted if its journal is unfinished."""
        if item["state"] != "running" or item["owner"] in self._owners:
            return str(item["state"])
        lines = _local_lines(self._label, item["id"])
        process = next((line["process"] for line in lines if line.get("process")), None)
        if process is not None:
            return "running" if _is_running_locally(process) else INTERRUPTED
        return INTERRUPTED if self._known else UNKNOWN


def _summary(item: Mapping[str, Any], state: str) -> RunSummary:
    change = item["change"]
    end_time = time.time() if state == "running" else item["last"]
    return RunSummary(
        id=item["id"],
        kind=str(change.get("kind", UNKNOWN)),
        what=str(change.get("summary", UNKNOWN)),
        owner=item["owner"],
        began=item["began"],
        seconds=round(end_time - item["began"], 1) if item["began"] and end_time else None,
        state=state,
        error=item.get("error"),
        result=item.get("result"),
    )


def _local_summaries(label: str, limit: int) -> list[dict[str, Any]]:
    """Return summaries of the newest local journals. Ids sort by start time."""
    names = sorted(journal_ids(label), reverse=True)
    return [summary(name, _local_lines(label, name)) for name in names[:limit]]


def _local_lines(label: str, id: str) -> list[Line]:
    return read(journal_file(label, id))


def _is_running_locally(process: Mapping[str, Any]) -> bool:
    if process["host"] != socket.gethostname():
        return False
    try:
        os.kill(int(process["pid"]), 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        return True
    return True
