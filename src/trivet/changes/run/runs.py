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
from trivet.changes.run.lease import Holder, query_votes
from trivet.errors import InputError
from trivet.machines.remote import Nodes
from trivet.model import Environment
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
    # Ids sort by start time.
    local = [summary(id, _local_lines(label, id)) for id in sorted(journal_ids(label), reverse=True)[:limit]]
    return _summarize(nodes, newest_first({**summaries_by_node, THIS_MACHINE: local})[:limit])


def read_run(nodes: Nodes, id: str) -> RunDetails:
    """Return one run with its journal. Raise InputError if no reachable node and no local copy has it."""
    label = nodes.environment.label
    copies = [*NodeJournals(nodes).read(id).values(), _local_lines(label, id)]
    lines = merge(copies)
    if not lines:
        raise InputError(f"{nodes.environment.name} has no run {id}", f"trivet activity runs {label}")
    return RunDetails(_summarize(nodes, [summary(id, lines)])[0], tuple(lines))


def _summarize(nodes: Nodes, runs: list[dict[str, Any]]) -> tuple[RunSummary, ...]:
    votes = query_votes(nodes) if any(item["state"] == "running" for item in runs) else {}
    return tuple(_summary(item, _state(nodes.environment, item, votes)) for item in runs)


def _state(environment: Environment, item: Mapping[str, Any], votes: Mapping[str, Holder | None]) -> str:
    """Return a run's state. The lease, or without one the process, shows whether an unfinished run is alive."""
    if item["state"] != "running" or any(vote and vote.owner == item["owner"] for vote in votes.values()):
        return str(item["state"])
    for line in _local_lines(environment.label, item["id"]):
        if process := line.get("process"):
            return "running" if _is_running_locally(process) else INTERRUPTED
    return INTERRUPTED if len(votes) > len(environment.nodes) // 2 else UNKNOWN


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
