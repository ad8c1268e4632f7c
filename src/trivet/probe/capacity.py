# SPDX-License-Identifier: GPL-3.0-or-later
"""How much a shop takes: runs of the probe, each faster than the last, until one is too slow. Pure."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict, dataclass, replace
from typing import Any

from trivet.probe.report import ProbeReport
from trivet.probe.settings import MAXIMUM_RATE, ProbeSettings

GROWTH = 1.25
P95_MS = 1000.0


@dataclass(frozen=True, slots=True)
class Step:
    """One run.

    Attributes:
        passed: nothing failed or was lost, and p95 was within :data:`P95_MS`.
        own_lag_ms: as in a report. Where it is large, the probe's machine was the limit.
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
        """From the report of a load that lasted so long."""
        total, orders = report.total, report.orders.acknowledged if report.orders else 0
        passed = report.ok and total.latency_ms.p95 <= P95_MS
        hourly = round(orders * 3600 / seconds)
        return cls(report.rate, total.requests, total.failures, total.latency_ms.p95, hourly, report.own_lag_ms, passed)


@dataclass(frozen=True, slots=True)
class Capacity:
    """All steps, the slowest first.

    Attributes:
        cores: of the machines that serve the shop; None when nobody said.
    """

    steps: tuple[Step, ...]
    cores: float | None = None

    @property
    def best(self) -> Step | None:
        """The fastest that passed."""
        return next((step for step in reversed(self.steps) if step.passed), None)

    @property
    def found_limit(self) -> bool:
        """False when it was ended before a step failed."""
        return bool(self.steps) and not self.steps[-1].passed

    def to_json(self) -> dict[str, Any]:
        """Plain data."""
        best = self.best
        return {
            "rate": best.rate if best else None,
            "orders_an_hour": best.orders_an_hour if best else None,
            "orders_an_hour_and_core": round(best.orders_an_hour / self.cores) if best and self.cores else None,
            "found_limit": self.found_limit,
            "steps": [asdict(step) for step in self.steps],
        }


def climb(
    settings: ProbeSettings, run: Callable[[ProbeSettings], ProbeReport | None], told: Callable[[Step], None]
) -> tuple[Step, ...]:
    """Begin with the rate of the settings.

    Args:
        run: gives None for a run that was broken off.
    """
    steps: list[Step] = []
    while (report := run(settings)) is not None:
        steps.append(Step.of(report, settings.duration))
        told(steps[-1])
        if not steps[-1].passed or settings.rate >= MAXIMUM_RATE:
            break
        settings = replace(settings, rate=min(MAXIMUM_RATE, settings.rate * GROWTH), seed=settings.seed + 1)
    return tuple(steps)
