# SPDX-License-Identifier: GPL-3.0-or-later
"""Compute when a fault was detected and when the lab recovered. Pure; times are epoch seconds on the lab host."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import dropwhile


@dataclass(frozen=True, slots=True)
class HealthSample:
    """One health check: when it started (``asked``) and finished (``answered``), and its problems (``words``)."""

    asked: float
    answered: float
    healthy: bool
    words: tuple[str, ...] = ()
    serving: frozenset[str] = frozenset()
    """The services that at least one node provides."""


@dataclass(frozen=True, slots=True)
class DetectorEvent:
    """An event from a node's detector: HAProxy marked a server down, an address moved, or the healer logged it."""

    at: float
    node: str
    detector: str
    text: str


@dataclass(frozen=True, slots=True)
class Detection:
    """The first detector to report the fault, and the seconds since the injection."""

    seconds: float
    by: str


@dataclass(frozen=True, slots=True)
class Recovery:
    """The time until the lab was healthy again.

    If ``alone`` is true, the fault had not been reverted and ``seconds`` counts from the injection. Otherwise it counts
    from the revert.
    """

    seconds: float
    alone: bool


def first_detection(
    samples: Iterable[HealthSample], events: Iterable[DetectorEvent], injected: float
) -> Detection | None:
    """Return the first detection after the injection, or None. A health check counts from when it finished."""
    detections = [
        Detection(sample.answered - injected, "verdict")
        for sample in samples
        if sample.asked >= injected and not sample.healthy
    ]
    detections += [Detection(item.at - injected, item.detector) for item in events if item.at >= injected]
    return min(detections, key=lambda item: item.seconds, default=None)


def find_recovery(samples: Sequence[HealthSample], injected: float, undone: float | None) -> Recovery | None:
    """Return when the lab became healthy and stayed so, or None. The time is 0 if it was never unhealthy.

    Args:
        undone: when the fault was reverted, if it was.
    """
    after = [sample for sample in samples if sample.asked >= injected]
    unhealthy = [number for number, sample in enumerate(after) if not sample.healthy]
    if not unhealthy:
        return Recovery(0.0, alone=True) if after else None
    if unhealthy[-1] + 1 == len(after):
        return None
    first_healthy = after[unhealthy[-1] + 1]
    if undone is None or first_healthy.answered < undone:
        return Recovery(first_healthy.answered - injected, alone=True)
    return Recovery(max(0.0, first_healthy.answered - undone), alone=False)


def serving_again(samples: Sequence[HealthSample], injected: float, undone: float | None) -> dict[str, float | None]:
    """Return the seconds until a health check found each service serving again; None if none did.

    They count from the revert, or else from the injection, and are 0 for a service that never stopped. Services that
    did not serve before the injection, such as disabled ones, are omitted.
    """
    after = [sample for sample in samples if sample.asked >= injected]

    def seconds(service: str) -> float | None:
        rest = list(dropwhile(lambda sample: service in sample.serving, after))
        first = next((sample.answered for sample in rest if service in sample.serving), None)
        if first is None:
            return None if rest else 0.0
        return round(max(0.0, first - (undone or injected)), 1)

    services = {service for sample in samples if sample.asked < injected for service in sample.serving}
    return {service: seconds(service) for service in sorted(services)}


def is_stable(samples: Sequence[HealthSample], since: float, stable: float) -> bool:
    """Return whether the checks started after `since` end with a healthy streak of at least `stable` seconds."""
    streak: list[HealthSample] = []
    for sample in reversed(samples):
        if not sample.healthy or sample.asked < since:
            break
        streak.append(sample)
    return len(streak) > 1 and streak[0].asked - streak[-1].asked >= stable
