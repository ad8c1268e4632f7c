# SPDX-License-Identifier: GPL-3.0-or-later
"""Aggregate request outcomes. Memory grows by one row per second of the run, not with the number of requests."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from trivet.probe.failures import FailureKind
from trivet.probe.report import Failure, Latency, LiveStats, Mark, RequestStats, Second
from trivet.probe.stats import GapTracker, LatencyHistogram, nearest_rank

MAX_REPORTED_FAILURES = 50


@dataclass(frozen=True, slots=True)
class RequestOutcome:
    """A finished request. Times are in seconds from the start of the run."""

    kind: str
    url: str
    phase: str
    due: float
    finished: float
    node: str | None
    failure: FailureKind | None = None
    detail: str = ""


def milliseconds(seconds: float) -> float:
    return round(seconds * 1000, 3)


class _Group:
    def __init__(self) -> None:
        self.requests = 0
        self.failures: Counter[str] = Counter()
        self.latency = LatencyHistogram()
        self.last_failure_at: float | None = None

    def figures(self) -> RequestStats:
        p50, p90, p99 = (milliseconds(self.latency.percentile(percent)) for percent in (50, 90, 99))
        latency = Latency(p50, p90, p99, milliseconds(self.latency.maximum), milliseconds(self.latency.percentile(95)))
        return RequestStats(self.requests, self.failures.total(), dict(self.failures), latency, self.last_failure_at)


@dataclass(slots=True)
class _OpenSecond:
    phase: str
    requests: int = 0
    failures: int = 0
    latencies: list[float] = field(default_factory=list)


class Recorder:
    def __init__(self, urls: Iterable[str], phase: str, timeout: float) -> None:
        """Every request is assumed to finish within `timeout` seconds of its scheduled start."""
        self.started = datetime.now(UTC)
        self.total = _Group()
        self.kinds: dict[str, _Group] = {}
        self.phases: dict[str, _Group] = {phase: _Group()}
        self.marks = [Mark(phase, 0.0)]
        self.failures: list[Failure] = []
        self.served_by: Counter[str] = Counter()
        self.timeline: list[Second] = []
        self._open: dict[int, _OpenSecond] = {}
        self._timeout = timeout
        self.gaps = GapTracker()
        self.gateway_gaps = {url: GapTracker() for url in urls}
        self._recent: list[float] = []
        self._recent_p99 = 0.0

    def begin(self) -> None:
        """Record the start time of the load."""
        self.started = datetime.now(UTC)

    @property
    def phase(self) -> str:
        return self.marks[-1].phase

    def mark(self, phase: str, at: float) -> None:
        self.marks.append(Mark(phase, round(at, 3)))
        self.phases.setdefault(phase, _Group())

    def add(self, outcome: RequestOutcome) -> Failure | None:
        """Count a request, and return its failure if it failed."""
        latency = outcome.finished - outcome.due
        groups = self._groups(outcome.kind, outcome.phase)
        second = self._open.setdefault(int(outcome.due), _OpenSecond(outcome.phase))
        second.requests += 1
        for group in groups:
            group.requests += 1
        if outcome.node:
            self.served_by[outcome.node] += 1
        self._recent.append(latency)
        if outcome.failure is not None:
            second.failures += 1
            for group in groups:
                group.last_failure_at = max(group.last_failure_at or 0.0, round(outcome.due, 3))
            return self.add_failure(outcome)
        second.latencies.append(latency)
        for group in groups:
            group.latency.add(latency)
        self.gaps.success(outcome.finished)
        self.gateway_gaps[outcome.url].success(outcome.finished)
        return None

    def add_failure(self, outcome: RequestOutcome) -> Failure:
        """Count the failure of a request that was already counted, even as a success, such as a lost order."""
        assert outcome.failure is not None
        for group in self._groups(outcome.kind, outcome.phase):
            group.failures[outcome.failure] += 1
        failure = Failure(
            at=round(outcome.due, 3),
            time=(self.started + timedelta(seconds=outcome.due)).isoformat(timespec="milliseconds"),
            request=outcome.kind,
            url=outcome.url,
            kind=outcome.failure,
            detail=outcome.detail,
            node=outcome.node,
            phase=outcome.phase,
        )
        if len(self.failures) < MAX_REPORTED_FAILURES:
            self.failures.append(failure)
        return failure

    def tick(self, now: float) -> list[Second]:
        """Update the live p99 and return the newly completed timeline entries. Call once a second."""
        self._recent_p99 = nearest_rank(sorted(self._recent), 99)
        self._recent.clear()
        return self._close(now - self._timeout - 1)

    def finish(self, now: float) -> list[Second]:
        """Return the remaining timeline entries. Call after every request has been counted."""
        for tracker in (self.gaps, *self.gateway_gaps.values()):
            tracker.finish(now)
        return self._close(float("inf"))

    def live(self, now: float, in_flight: int, state: str) -> LiveStats:
        return LiveStats(
            seconds=round(now, 1),
            requests=self.total.requests,
            failures=self.total.failures.total(),
            in_flight=in_flight,
            p99_ms=milliseconds(self._recent_p99),
            phase=self.phase,
            state=state,
        )

    def _groups(self, kind: str, phase: str) -> tuple[_Group, _Group, _Group]:
        return self.total, self.kinds.setdefault(kind, _Group()), self.phases[phase]

    def _close(self, before: float) -> list[Second]:
        closed = []
        for number in sorted(number for number in self._open if number + 1 <= before):
            second = self._open.pop(number)
            ordered = sorted(second.latencies)
            p50, p99 = (milliseconds(nearest_rank(ordered, percent)) for percent in (50, 99))
            closed.append(Second(number, second.phase, second.requests, second.failures, p50, p99))
        self.timeline += closed
        return closed
