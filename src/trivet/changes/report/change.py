# SPDX-License-Identifier: GPL-3.0-or-later
"""Reconstruct a change from its journal, which may end at any point if the run was killed."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from trivet.model.labels import label
from trivet.node.health.findings import State

Line = Mapping[str, Any]

# Larger than any valid time or size in a journal. Comparing with it also rejects NaN.
_MAX_NUMBER = 1e15
# Entry kinds that are shown as steps, health reports or the header, not as events.
_NON_EVENT_KINDS = frozenset({"plan", "snapshot", "begin", "end", "done"})


class Outcome(StrEnum):
    """How a change ended, according to its journal."""

    DONE = "done"
    HALTED = "halted"
    STOPPED = "stopped"
    ABORTED = "aborted"
    ROLLED_BACK = "rolled back"
    UNFINISHED = "unfinished"
    """The journal has no final entry: the run was killed or is still in progress."""


class Ending(StrEnum):
    """How one attempt at a step ended."""

    DONE = "done"
    FAILED = "failed"
    CUT_OFF = "cut off"
    """The journal records a start, but neither an end nor a failure."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """One attempt at a step on a node. Times are epoch seconds; `seconds` is None if no end was recorded."""

    node: str
    step: str
    began: float
    ended: float | None
    seconds: float | None
    ending: Ending
    error: str | None = None


@dataclass(frozen=True, slots=True)
class Event:
    """A notable journal entry, such as a halt, a resume or a note. `at` is in epoch seconds."""

    at: float
    kind: str
    node: str | None
    text: str


@dataclass(frozen=True, slots=True)
class PlannedNode:
    """A node in the plan. `expected_seconds` is estimated from earlier changes; None if unknown."""

    name: str
    reason: str
    expected_seconds: float | None


@dataclass(frozen=True, slots=True)
class PlannedStep:
    step: str
    what: str
    expected_seconds: float | None


@dataclass(frozen=True, slots=True)
class RecordedFinding:
    service: str
    node: str | None
    state: str
    reason: str


@dataclass(frozen=True, slots=True)
class NodeFacts:
    """A node's size, address and versions; None for values that were not recorded."""

    vcpus: float | None
    memory_mib: float | None
    address: str | None
    versions: dict[str, str]


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The health status and node facts at one point in time (epoch seconds)."""

    at: float
    state: str
    findings: tuple[RecordedFinding, ...]
    nodes: dict[str, NodeFacts]

    @property
    def healthy(self) -> bool:
        return self.state == State.HEALTHY


@dataclass(frozen=True, slots=True)
class Change:
    """Everything that a journal records about a change. Times are epoch seconds; None for an empty journal.

    `owners` lists the users who ran or resumed it, in order. `seconds` includes pauses between runs. `web_nodes_before`
    and `web_nodes_after` count the web nodes in service, and are None unless the change adds or removes some.
    """

    environment: str
    kind: str
    size_before: str | None
    size_after: str | None
    summary: str
    owners: tuple[str, ...]
    nodes: tuple[PlannedNode, ...]
    steps: tuple[PlannedStep, ...]
    attempts: tuple[Attempt, ...]
    events: tuple[Event, ...]
    before: Snapshot | None
    after: Snapshot | None
    outcome: Outcome
    began: float | None
    ended: float | None
    seconds: float | None
    web_nodes_before: int | None = None
    web_nodes_after: int | None = None

    @property
    def runs(self) -> int:
        return 1 + sum(event.kind == "resumed" for event in self.events)

    @property
    def node_names(self) -> tuple[str, ...]:
        """The planned nodes in order, followed by any others that appear in the attempts."""
        return tuple(dict.fromkeys((*(node.name for node in self.nodes), *(item.node for item in self.attempts))))

    @property
    def step_names(self) -> tuple[str, ...]:
        """The planned steps in order, followed by any others that appear in the attempts."""
        return tuple(dict.fromkeys((*(step.step for step in self.steps), *(item.step for item in self.attempts))))

    @property
    def finished_nodes(self) -> tuple[str, ...]:
        """The nodes that completed every planned step."""
        if self.outcome is Outcome.DONE:
            return self.node_names
        ended = {(item.node, item.step) for item in self.attempts if item.ending is Ending.DONE}
        names = [planned.step for planned in self.steps]
        return tuple(name for name in self.node_names if names and all((name, step) in ended for step in names))

    @property
    def window(self) -> tuple[float, float] | None:
        """The period in which clients could be affected: from the first step's start to the last step's end."""
        if not self.attempts:
            return None
        return self.attempts[0].began, max(item.ended or item.began for item in self.attempts)

    def of(self, node: str, step: str | None = None) -> tuple[Attempt, ...]:
        return tuple(item for item in self.attempts if item.node == node and step in (None, item.step))


def read_change(lines: Sequence[Line]) -> Change:
    """Parse journal entries. Never raises: unknown kinds become events, and missing values stay empty."""
    timed = list(_with_timestamps(lines))
    plan: Line = next((line["plan"] for line in reversed(lines) if isinstance(line.get("plan"), Mapping)), {})
    change = _mapping(plan.get("change"))
    first, last = (timed[0][0], timed[-1][0]) if timed else (None, None)
    return Change(
        environment=_text(plan.get("environment")),
        kind=_text(change.get("kind")),
        size_before=_optional_text(change.get("size_before") or None),
        size_after=_optional_text(change.get("size_after") or change.get("size") or None),
        summary=_text(change.get("summary")),
        owners=tuple(dict.fromkeys(_text(line["owner"]) for line in lines if line.get("owner"))),
        nodes=tuple(
            PlannedNode(_text(node.get("name")), _text(node.get("reason")), _number(node.get("expected_seconds")))
            for node in _mappings(plan.get("nodes"))
        ),
        steps=tuple(
            PlannedStep(_text(step.get("step")), _text(step.get("what")), _number(step.get("expected_seconds")))
            for step in _mappings(plan.get("steps"))
        ),
        attempts=_attempts(timed),
        events=tuple(_events(timed)),
        before=next(_snapshots(timed, "before"), None),
        after=next(_snapshots(timed[::-1], "after"), None),
        outcome=_outcome(lines),
        began=first,
        ended=last,
        seconds=_seconds(timed),
        web_nodes_before=_whole_number(change.get("web_nodes_before")),
        web_nodes_after=_whole_number(change.get("web_nodes_after")),
    )


def _with_timestamps(lines: Sequence[Line]) -> Iterator[tuple[float, Line]]:
    """Yield each entry with its timestamp; an entry without one inherits that of the previous entry."""
    timestamp = next((at for line in lines if (at := _number(line.get("at"))) is not None), 0.0)
    for line in lines:
        at = _number(line.get("at"))
        timestamp = timestamp if at is None else at
        yield timestamp, line


def _attempts(timed: Sequence[tuple[float, Line]]) -> tuple[Attempt, ...]:
    attempts: list[Attempt] = []
    open_steps: dict[tuple[str, str], int] = {}
    for at, line in timed:
        for key in _node_steps(line):
            match line.get("kind"):
                case "begin":
                    open_steps[key] = len(attempts)
                    attempts.append(Attempt(*key, began=at, ended=None, seconds=None, ending=Ending.CUT_OFF))
                case "end" | "failed" if key[1]:
                    if (position := open_steps.pop(key, None)) is None:
                        # The start entry is missing if the head of the journal was lost.
                        attempts.append(_finished_attempt(key, at, line, None))
                    else:
                        attempts[position] = _finished_attempt(key, at, line, attempts[position].began)
    return tuple(attempts)


def _node_steps(line: Line) -> list[tuple[str, str]]:
    names = [_text(name) for name in _list(line.get("nodes"))] or [_text(line.get("node"))]
    return [(name, _text(line.get("step"))) for name in names]


def _finished_attempt(key: tuple[str, str], at: float, line: Line, started: float | None) -> Attempt:
    """Build a finished attempt. If its start entry is missing, derive the start time from its duration."""
    seconds = _number(line.get("seconds"))
    start = at - (seconds or 0.0) if started is None else started
    failed = line.get("kind") == "failed"
    return Attempt(
        *key,
        began=start,
        ended=at,
        seconds=at - start if seconds is None else seconds,
        ending=Ending.FAILED if failed else Ending.DONE,
        error=_optional_text(line.get("error")) if failed else None,
    )


def _events(timed: Sequence[tuple[float, Line]]) -> Iterator[Event]:
    for at, line in timed:
        kind = _text(line.get("kind"))
        if kind not in _NON_EVENT_KINDS:
            yield Event(at, kind or "unknown entry", _optional_text(line.get("node")), _event_text(line))


def _event_text(line: Line) -> str:
    """Describe an event in one line. For an unknown kind, list all scalar values."""
    remaining = ", ".join(_text(name) for name in _list(line.get("remaining")))
    match line.get("kind"):
        case "failed":
            return f"{label(_text(line.get('step')))}: {_text(line.get('error')) or 'no reason recorded'}"
        case "halted":
            return _text(line.get("error")) + (f" (remaining: {remaining})" if remaining else "")
        case "resumed":
            return f"by {_text(line['owner'])}" if line.get("owner") else ""
        case "stop requested" | "aborted":
            return f"by {_text(line['by'])}" if line.get("by") else ""
        case "replanned":
            return _text(line.get("reason"))
        case "note":
            return _text(line.get("text"))
    details = {name: value for name, value in line.items() if name not in ("seq", "at", "kind", "node")}
    return ", ".join(f"{name}: {value}" for name, value in details.items() if isinstance(value, str | int | float))


def _snapshots(timed: Sequence[tuple[float, Line]], when: str) -> Iterator[Snapshot]:
    for at, line in timed:
        if line.get("kind") == "snapshot" and line.get("when") == when:
            findings = tuple(
                RecordedFinding(
                    _text(item.get("service")),
                    _optional_text(item.get("node")),
                    _text(item.get("state")),
                    _text(item.get("reason")),
                )
                for item in _mappings(line.get("findings"))
            )
            nodes = {str(name): _node(_mapping(facts)) for name, facts in _mapping(line.get("nodes")).items()}
            yield Snapshot(at, _text(line.get("state")), findings, nodes)


def _node(facts: Line) -> NodeFacts:
    versions = {str(name): str(value) for name, value in _mapping(facts.get("versions")).items() if value is not None}
    address = _optional_text(facts.get("address"))
    return NodeFacts(_number(facts.get("vcpus")), _number(facts.get("memory_mib")), address, versions)


def _outcome(lines: Sequence[Line]) -> Outcome:
    """Return the outcome from the last decisive entry; a resume cancels any earlier outcome."""
    outcome = Outcome.UNFINISHED
    for line in lines:
        match line.get("kind"):
            case "resumed":
                outcome = Outcome.UNFINISHED
            case "rolled back":
                outcome = Outcome.ROLLED_BACK
            case "aborted":
                outcome = Outcome.ABORTED
            case _ if outcome in (Outcome.ABORTED, Outcome.ROLLED_BACK):
                continue
            case "stop requested":
                outcome = Outcome.STOPPED
            case "halted" if outcome is not Outcome.STOPPED:  # a requested stop is also followed by a halt
                outcome = Outcome.HALTED
            case "failed":
                outcome = Outcome.HALTED
            case "done":
                outcome = Outcome.DONE
    return outcome


def _seconds(timed: Sequence[tuple[float, Line]]) -> float | None:
    """Return the recorded duration of a single run, or else the time from the first entry to the last."""
    if not timed:
        return None
    resumed = any(line.get("kind") == "resumed" for _, line in timed)
    measured = [_number(line.get("seconds")) for _, line in timed if line.get("kind") == "done"]
    if measured and measured[-1] is not None and not resumed:
        return measured[-1]
    return max(0.0, timed[-1][0] - timed[0][0])


def _mapping(value: object) -> Mapping[str, Any]:
    return value if isinstance(value, Mapping) else {}


def _list(value: object) -> list[Any]:
    return list(value) if isinstance(value, list | tuple) else []


def _mappings(value: object) -> list[Mapping[str, Any]]:
    return [item for item in _list(value) if isinstance(item, Mapping)]


def _text(value: object) -> str:
    return "" if value is None else str(value)


def _optional_text(value: object) -> str | None:
    return None if value is None else str(value)


def _whole_number(value: object) -> int | None:
    number = _number(value)
    return None if number is None else int(number)


def _number(value: object) -> float | None:
    if isinstance(value, bool) or not isinstance(value, int | float) or not abs(value) < _MAX_NUMBER:
        return None
    return float(value)
