# SPDX-License-Identifier: GPL-3.0-or-later
"""Compute the recent payment attempts of all nodes from their cumulative counters. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

WINDOW_SECONDS = 600.0


@dataclass(frozen=True)
class Payments:
    """The readings of the counters.

    Attributes:
        counts: The last reading, by node.
        periods: The start, end and attempts of the recent periods between two readings.
    """

    at: float = 0.0
    counts: Mapping[str, int] = field(default_factory=dict)
    periods: list[list[float]] = field(default_factory=list)
    is_alerting: bool = False

    def after(self, counts: Mapping[str, int], now: float) -> Payments:
        """Add a reading. A counter that is missing or lower adds nothing: a proxy may have just restarted."""
        added = sum(max(0, count - self.counts.get(node, 0)) for node, count in counts.items())
        periods = [*self.periods, [self.at, now, added]] if 0 < self.at < now else []
        recent = [period for period in periods if period[1] > now - WINDOW_SECONDS]
        return replace(self, at=now, counts={**self.counts, **counts}, periods=recent)

    @property
    def total(self) -> int:
        """The attempts in the window. A period that began before it counts proportionally."""
        since = self.at - WINDOW_SECONDS
        return round(sum(count * (end - max(start, since)) / (end - start) for start, end, count in self.periods))
