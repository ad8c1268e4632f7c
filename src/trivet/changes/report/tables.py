# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the tables and tiles of a report."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from trivet.changes.report.change import Attempt, Change, Ending, NodeFacts, Outcome, RecordedFinding, Snapshot
from trivet.changes.report.formatting import (
    BAD,
    GOOD,
    UNKNOWN,
    WARNING,
    clock,
    count,
    coverage_warning,
    describe_orders,
    duration,
    in_seconds,
    latency,
)
from trivet.changes.report.measured import Measurement, count_successes
from trivet.model.labels import label
from trivet.node.health.findings import State
from trivet.node.specs.registry import SERVICES
from trivet.probe.report import RequestStats

# A step is slow if it exceeds its expected time by both this factor and this many seconds.
_SLOW_FACTOR = 1.5
_SLOW_SECONDS = 5.0
_SLOWER_P99 = 3.0


@dataclass(frozen=True, slots=True)
class Tile:
    """A key statistic, with `told` as its caption; `tone` is empty if it is neither good nor bad."""

    label: str
    value: str
    told: str
    tone: str = ""


@dataclass(frozen=True, slots=True)
class Cell:
    """A table cell, with `told` as an optional second line."""

    text: str
    tone: str = ""
    told: str = ""


@dataclass(frozen=True, slots=True)
class StepRow:
    step: str
    what: str
    expected: str
    cells: tuple[Cell, ...]


@dataclass(frozen=True, slots=True)
class Difference:
    """A node property before and after the change."""

    before: str
    after: str

    @property
    def changed(self) -> bool:
        return UNKNOWN not in (self.before, self.after) and self.before != self.after

    @property
    def text(self) -> str:
        if self.changed:
            return f"{self.before} → {self.after}"
        return self.after if self.before == UNKNOWN else self.before


@dataclass(frozen=True, slots=True)
class DifferenceRow:
    """One property, for all nodes."""

    name: str
    cells: tuple[Difference, ...]


def tiles(change: Change, measured: Measurement | None) -> tuple[Tile, ...]:
    change_tiles = (*_web_nodes(change), *_times(change))
    if measured is None:
        return (Tile("Availability", "not measured", "no probe ran during this change", WARNING), *change_tiles)
    return (*_probe_tiles(measured), *change_tiles)


def _web_nodes(change: Change) -> tuple[Tile, ...]:
    if change.web_nodes_before is None or change.web_nodes_after is None:
        return ()
    caption = "before → after" if change.outcome is Outcome.DONE else "before → planned"
    return (Tile("Web nodes", f"{change.web_nodes_before} → {change.web_nodes_after}", caption),)


def _probe_tiles(measured: Measurement) -> tuple[Tile, ...]:
    report, during = measured.report, measured.during
    gap = report.longest_gap
    failures = report.total.failures
    failed_caption = f"of {count(report.total.requests)} requests" if failures else "no request failed"
    return (
        Tile("Requests", count(report.total.requests), f"{count(during.requests)} of them during the change"),
        Tile(
            "Failed", count(failures), failed_caption, BAD if failures else GOOD if report.total.requests else WARNING
        ),
        Tile(
            "Longest gap",
            duration_of_gap(gap.seconds),
            f"without a response, at {clock(measured.began + gap.since)} UTC",
        ),
        *_latency_tiles(measured),
        *_order_tiles(measured),
    )


def _order_tiles(measured: Measurement) -> tuple[Tile, ...]:
    order_result, name = measured.report.orders, measured.report.contract.orders
    if order_result is None or name is None:
        return ()
    tone, caption = describe_orders(order_result)
    value = (
        f"{count(order_result.found)} of {count(order_result.acknowledged)}" if order_result.acknowledged else UNKNOWN
    )
    return (Tile(f"{name.capitalize()} found", value, caption, tone),)


def _latency_tiles(measured: Measurement) -> tuple[Tile, ...]:
    before, during = measured.before, measured.during
    if before is None or before is during or not count_successes(before):
        return tuple(Tile(name, latency(_percentile(during, name)), "") for name in ("p50", "p99"))
    latency_tiles = []
    for name in ("p50", "p99"):
        earlier, later = _percentile(before, name), _percentile(during, name)
        factor = later / earlier if earlier and later else None
        slower = name == "p99" and factor is not None and factor > _SLOWER_P99
        caption = "before → during" + (f", {factor:.1f} times" if factor is not None else "")
        latency_tiles.append(Tile(name, f"{latency(earlier)} → {latency(later)}", caption, WARNING if slower else ""))
    return tuple(latency_tiles)


def _percentile(stats: RequestStats, name: str) -> float | None:
    return getattr(stats.latency_ms, name) if count_successes(stats) else None


def _times(change: Change) -> tuple[Tile, ...]:
    seconds = {name: total for name in change.node_names if (total := _total_seconds(change.of(name))) is not None}
    caption = " · ".join(f"{name} {in_seconds(total)}" for name, total in seconds.items())
    # Web nodes go through each step together, so there are no per-node times.
    if not seconds or change.web_nodes_after is not None:
        return (Tile("Total time", duration(change.seconds), ""),)
    low, high = min(seconds.values()), max(seconds.values())
    spread = in_seconds(high) if in_seconds(low) == in_seconds(high) else f"{in_seconds(low)[:-2]} – {in_seconds(high)}"
    return Tile("Total time", duration(change.seconds), "from plan to end"), Tile("Per node", spread, caption)


def duration_of_gap(seconds: float) -> str:
    return f"{seconds * 1000:.0f} ms" if seconds < 0.9995 else duration(seconds)


def _total_seconds(attempts: tuple[Attempt, ...]) -> float | None:
    """Return the total time of the attempts; None if none has ended."""
    durations = [item.seconds for item in attempts if item.seconds is not None]
    return sum(durations) if durations else None


def step_rows(change: Change) -> tuple[StepRow, ...]:
    """Return a row of per-node times for each step, followed by a row of totals."""
    planned = {step.step: step for step in change.steps}
    rows = []
    for step in change.step_names:
        expected = planned[step].expected_seconds if step in planned else None
        cells = tuple(_step_cell(change.of(name, step), expected) for name in change.node_names)
        description = planned[step].what if step in planned else ""
        rows.append(StepRow(label(step), description, "" if expected is None else in_seconds(expected), cells))
    expected_nodes = {node.name: node.expected_seconds for node in change.nodes}
    sums = []
    for name in change.node_names:
        total, expected = _total_seconds(change.of(name)), expected_nodes.get(name)
        caption = "" if expected is None else f"expected {in_seconds(expected)}"
        sums.append(Cell(in_seconds(total), WARNING if _is_slow(total, expected) else "", caption))
    return (*rows, StepRow("node", "", "", tuple(sums)))


def _step_cell(attempts: tuple[Attempt, ...], expected: float | None) -> Cell:
    if not attempts:
        return Cell(UNKNOWN)
    total = _total_seconds(attempts)
    details = [f"{len(attempts)} attempts"] if len(attempts) > 1 else []
    details += [label(item.ending.value) for item in attempts if item.ending is not Ending.DONE]
    last = attempts[-1].ending
    tone = BAD if last is Ending.FAILED else WARNING if last is Ending.CUT_OFF else ""
    if not tone and (len(details) > 1 or _is_slow(total, expected)):
        tone = WARNING
    return Cell("" if total is None else in_seconds(total), tone, ", ".join(details))


def _is_slow(seconds: float | None, expected: float | None) -> bool:
    if seconds is None or expected is None:
        return False
    return seconds > expected * _SLOW_FACTOR and seconds > expected + _SLOW_SECONDS


def differences(change: Change) -> tuple[tuple[str, ...], tuple[DifferenceRow, ...]]:
    """Return the node names and one before/after row per property; no rows without a snapshot."""
    before = change.before.nodes if change.before else {}
    after = change.after.nodes if change.after else {}
    names = tuple(dict.fromkeys((*before, *after)))
    versions = sorted({name for facts in (*before.values(), *after.values()) for name in facts.versions})
    columns = [(_properties(before.get(name), versions), _properties(after.get(name), versions)) for name in names]
    rows = tuple(
        DifferenceRow(title, tuple(Difference(old[title], new[title]) for old, new in columns))
        for title in _properties(None, versions)
    )
    if change.before and change.after and change.web_nodes_after is not None:
        # Otherwise a removed web node would appear present.
        cells = (Difference("yes" if name in before else "no", "yes" if name in after else "no") for name in names)
        rows = (DifferenceRow("member", tuple(cells)), *rows)
    return names, rows if names else ()


def _properties(facts: NodeFacts | None, versions: list[str]) -> dict[str, str]:
    facts = facts or NodeFacts(None, None, None, {})
    return {
        "CPUs": UNKNOWN if facts.vcpus is None else f"{facts.vcpus:g}",
        "memory": UNKNOWN if facts.memory_mib is None else f"{count(facts.memory_mib)} MiB",
        "address": facts.address or UNKNOWN,
        **{name: facts.versions.get(name) or UNKNOWN for name in versions},
    }


@dataclass(frozen=True, slots=True)
class HealthTable:
    """A health report: overall state, one row of per-node states for each service, and the findings."""

    state: str
    at: str
    columns: tuple[str, ...]
    rows: tuple[tuple[str, tuple[str, ...]], ...]
    problems: tuple[RecordedFinding, ...]
    notes: tuple[RecordedFinding, ...]


def health_table(snapshot: Snapshot | None) -> HealthTable | None:
    """Arrange a snapshot's findings as a table of services by nodes."""
    if snapshot is None:
        return None
    findings = snapshot.findings
    reported = {item.service for item in findings}
    services = [*(name for name in SERVICES if name in reported), *sorted(reported - set(SERVICES))]
    finding_nodes = (item.node for item in findings if item.node is not None)
    nodes = tuple(dict.fromkeys((*snapshot.nodes, *finding_nodes)))
    cluster = any(item.node is None for item in findings)
    columns: tuple[str | None, ...] = (*nodes, None) if cluster else nodes
    rows = tuple((service, tuple(_worst_state(findings, service, node) for node in columns)) for service in services)
    return HealthTable(
        state=snapshot.state or "unknown",
        at=clock(snapshot.at),
        columns=tuple("cluster" if node is None else node for node in columns),
        rows=rows,
        problems=tuple(item for item in findings if item.state != State.HEALTHY),
        notes=tuple(item for item in findings if item.state == State.HEALTHY),
    )


def _worst_state(findings: tuple[RecordedFinding, ...], service: str, node: str | None) -> str:
    states = [item.state for item in findings if item.service == service and item.node == node]
    return max(states, key=_severity, default="")


def _severity(state: str) -> int:
    known = {str(item): item.severity for item in State}
    return known.get(state, State.UNKNOWN.severity)


def statistics_rows(groups: Mapping[str, RequestStats]) -> tuple[tuple[str, ...], ...]:
    rows = []
    for name, stats in groups.items():
        shown = [latency(_percentile(stats, which)) for which in ("p50", "p90", "p99", "maximum")]
        rows.append((name, count(stats.requests), count(stats.failures), *shown))
    return tuple(rows)


def limitations(change: Change, measured: Measurement | None) -> tuple[str, ...]:
    """Return the limitations of the measurement, most important first."""
    if measured is None:
        return (
            "No probe ran during this change, so it is unknown whether clients saw errors or delays. "
            "The health reports show the services only before and after the change.",
        )
    report = measured.report
    notes = [coverage_warning(measured)]
    if report.unfinished:
        notes.append(
            f"The run was interrupted: {count(report.unfinished)} requests were in flight and are not counted."
        )
    order_result, name = report.orders, report.contract.orders
    if order_result and order_result.acknowledged and not order_result.verified:
        notes.append(f"The acknowledged {name} could not be verified on every node.")
    if order_result and order_result.unacknowledged:
        notes.append(
            f"{count(order_result.unacknowledged)} {name} were sent but never acknowledged: "
            "the application may or may not have them."
        )
    if not report.contract.writes:
        notes.append(
            f"The workload {report.contract.name} is read-only, so it does not show whether writes failed or were lost."
        )
    notes.append(
        f"The probe started requests up to {latency(report.own_lag_ms)} late, "
        "so lower latencies reflect the probe's machine more than the application."
    )
    notes.append(
        f"At {report.rate:g} requests per second an interruption shorter than {latency(1000 / report.rate)} can fall "
        "between two requests."
    )
    notes.append(
        "The probe ran from one network location with a fixed mix of requests. Other network paths, "
        "pages and parts of the application were not tested."
    )
    return tuple(item for item in notes if item)
