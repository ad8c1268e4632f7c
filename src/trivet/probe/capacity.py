# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure a shop's capacity by running the probe at increasing rates until a run fails or is too slow. Pure."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict, dataclass, replace
from typing import Any

from trivet.probe.report import ProbeReport
from trivet.probe.settings import MAXIMUM_RATE, ProbeSettings

RATE_FACTOR = 1.25
MAX_P95_MS = 1000.0


@dataclass(frozen=True, slots=True)
class Step:
    """The result of one run at a fixed rate.

    Attributes:
        passed: no request failed, no order was lost, and p95 was within :data:`MAX_P95_MS`.
        own_lag_ms: the probe's own scheduling lag. A large value means that the probe's machine was the bottleneck.
    """

    rate: float
    requests: int
    failures: int
    p95_ms: float
    orders_an_hour: int
    own_lag_ms: float
    passed: bool

    @classmethod
    def of(cls, report: ProbeReport, seconds: float) -> Step:
        """Summarize the report of a run that lasted ``seconds``."""
        total, orders = report.total, report.orders.acknowledged if report.orders else 0
        passed = report.ok and total.latency_ms.p95 <= MAX_P95_MS
        hourly = round(orders * 3600 / seconds)
        return cls(report.rate, total.requests, total.failures, total.latency_ms.p95, hourly, report.own_lag_ms, passed)


@dataclass(frozen=True, slots=True)
class Capacity:
    """The results of a capacity test.

    Attributes:
        steps: the runs, in order of increasing rate.
        cores: the total CPU cores of the shop's machines, if known.
    """

    steps: tuple[Step, ...]
    cores: float | None = None

    @property
    def best(self) -> Step | None:
        """The passing step with the highest rate."""
        return next((step for step in reversed(self.steps) if step.passed), None)

    @property
    def found_limit(self) -> bool:
        """False if the test stopped before a step failed."""
        return bool(self.steps) and not self.steps[-1].passed

    def to_json(self) -> dict[str, Any]:
        best = self.best
        return {
            "rate": best.rate if best else None,
            "orders_an_hour": best.orders_an_hour if best else None,
            "orders_an_hour_and_core": round(best.orders_an_hour / self.cores) if best and self.cores else None,
            "found_limit": self.found_limit,
            "steps": [asdict(step) for step in self.steps],
        }


def ramp_up(
    settings: ProbeSettings, run: Callable[[ProbeSettings], ProbeReport | None], on_step: Callable[[Step], None]
) -> tuple[Step, ...]:
    """Run the probe at increasing rates, starting from the settings' rate. `run` returns None if interrupted."""
    steps: list[Step] = []
    while (report := run(settings)) is not None:
        steps.append(Step.of(report, settings.duration))
        on_step(steps[-1])
        if not steps[-1].passed or settings.rate >= MAXIMUM_RATE:
            break
        settings = replace(settings, rate=min(MAXIMUM_RATE, settings.rate * RATE_FACTOR), seed=settings.seed + 1)
    return tuple(steps)
