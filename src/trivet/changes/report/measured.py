# SPDX-License-Identifier: GPL-3.0-or-later
"""Align a probe report with the journal's clock, and compute how much of the change it covered."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from trivet.probe.report import ProbeReport, RequestStats, Second

# The phases that `trivet.api` marks.
BEFORE, DURING = "before", "during"
# The probe and the journal round their times, and the phase starts slightly before the first step.
_CLOCK_TOLERANCE_SECONDS = 2.0
# A shorter interval has too few requests to compute a rate.
_MIN_INTERVAL_SECONDS = 0.5


@dataclass(frozen=True, slots=True)
class Point:
    """The measurements for the interval of `seconds` that starts at `at` (epoch seconds).

    `answered` and `failed` are rates per second. Latencies are None if no request succeeded. An interval of several
    seconds has the median of their p50 values and the maximum of their p99 values.
    """

    at: float
    seconds: float
    requests: int
    failures: int
    answered: float | None
    failed: float | None
    p50_ms: float | None
    p99_ms: float | None


@dataclass(frozen=True, slots=True)
class Measurement:
    """A probe report with its start and end in epoch seconds.

    `share` is the fraction of the change that it covered; None if the change has no steps.
    """

    report: ProbeReport
    began: float
    ended: float
    share: float | None

    @property
    def during(self) -> RequestStats:
        """Statistics for the requests scheduled during the change; for all requests if that phase is not marked."""
        return self.report.phases.get(DURING, self.report.total)

    @property
    def before(self) -> RequestStats | None:
        """Statistics for the requests before the change, as a baseline."""
        return self.report.phases.get(BEFORE)

    @property
    def failed_outside(self) -> int:
        return self.report.total.failures - self.during.failures

    @property
    def whole(self) -> bool:
        """Whether the probe covered the change from its first step to its last."""
        return self.share is None or self.share >= 1


def measure(report: ProbeReport, window: tuple[float, float] | None) -> Measurement:
    """Align a probe report with ``window``, the start and end of the change's steps in epoch seconds."""
    started = datetime.fromisoformat(report.started)
    start_time = (started if started.tzinfo else started.replace(tzinfo=UTC)).timestamp()
    end_time = start_time + report.seconds
    return Measurement(report, start_time, end_time, _share(start_time, end_time, window))


def _share(start_time: float, ended: float, window: tuple[float, float] | None) -> float | None:
    if window is None:
        return None
    since, until = window
    missed = max(0.0, start_time - since) + max(0.0, until - ended)
    if missed <= _CLOCK_TOLERANCE_SECONDS:
        return 1.0
    return 1 - missed / (until - since) if until - since > missed else 0.0


def count_successes(stats: RequestStats) -> int:
    """Return the number of successful requests. A loss that is detected afterwards counts as a failure."""
    return max(0, stats.requests - stats.failures)


def timeline_points(measured: Measurement, max_points: int = 900) -> tuple[Point, ...]:
    """Group the timeline into at most about `max_points` intervals of equal, whole seconds."""
    width = max(1, math.ceil(measured.report.seconds / max_points))
    bins: dict[int, list[Second]] = {}
    for second in measured.report.timeline:
        bins.setdefault(second.second // width, []).append(second)
    return tuple(_point(measured, number * width, width, bins[number]) for number in sorted(bins))


def _point(measured: Measurement, since: int, width: int, seconds: Sequence[Second]) -> Point:
    requests = sum(second.requests for second in seconds)
    failures = sum(second.failures for second in seconds)
    with_responses = [second for second in seconds if second.requests > second.failures]
    medians = sorted(second.p50_ms for second in with_responses)
    length = min(float(width), measured.report.seconds - since)
    # The load may end partway through a second; a rate for that fraction could look like an outage.
    has_rate = length >= _MIN_INTERVAL_SECONDS
    return Point(
        at=measured.began + since,
        seconds=max(length, 0.0),
        requests=requests,
        failures=failures,
        answered=(requests - failures) / length if has_rate else None,
        failed=failures / length if has_rate else None,
        p50_ms=medians[len(medians) // 2] if medians else None,
        p99_ms=max((second.p99_ms for second in with_responses), default=None),
    )
