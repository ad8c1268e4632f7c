# SPDX-License-Identifier: GPL-3.0-or-later
"""Map times and values to chart coordinates."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import pairwise

# A pause is collapsed if it is longer than both this minimum and this fraction of the active time.
_SHORTEST_FOLD_SECONDS = 120.0
_FOLD_SHARE = 0.25
_FOLD_WIDTH = 26.0
_TICK_STEPS = (1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200, 86400)


@dataclass(frozen=True, slots=True)
class Stretch:
    """A time span in epoch seconds, and the x positions of its ends."""

    since: float
    until: float
    left: float
    right: float


@dataclass(frozen=True, slots=True)
class Tick:
    place: float
    label: str


@dataclass(frozen=True, slots=True)
class TimeScale:
    """A horizontal time axis with long pauses collapsed."""

    stretches: tuple[Stretch, ...]

    def x(self, at: float) -> float:
        """Return the x position of a time (epoch seconds), clamped to the axis."""
        first, last = self.stretches[0], self.stretches[-1]
        if at <= first.since:
            return first.left
        for stretch, following in zip(self.stretches, (*self.stretches[1:], None), strict=True):
            if at <= stretch.until:
                return _interpolate(at, stretch.since, stretch.until, stretch.left, stretch.right)
            if following is not None and at < following.since:
                return _interpolate(at, stretch.until, following.since, stretch.right, following.left)
        return last.right

    @property
    def folds(self) -> tuple[Stretch, ...]:
        """The collapsed pauses."""
        pairs = pairwise(self.stretches)
        return tuple(Stretch(one.until, other.since, one.right, other.left) for one, other in pairs)

    def ticks(self, min_distance: float = 78.0) -> tuple[Tick, ...]:
        """Return ticks at round UTC times, at least `min_distance` apart."""
        ticks: list[Tick] = []
        for stretch in self.stretches:
            per_pixel = (stretch.until - stretch.since) / max(1.0, stretch.right - stretch.left)
            step = next((step for step in _TICK_STEPS if step >= per_pixel * min_distance), _TICK_STEPS[-1])
            for number in range(math.ceil(stretch.since / step), math.floor(stretch.until / step) + 1):
                position = self.x(number * step)
                if not ticks or position - ticks[-1].place >= min_distance:
                    ticks.append(Tick(position, _clock(number * step, step)))
        return tuple(ticks)


def time_scale(active: Iterable[tuple[float, float]], left: float, right: float) -> TimeScale:
    """Build a time axis for the active spans, given as pairs of epoch seconds."""
    merged = _merge_spans(sorted((since, max(since, until)) for since, until in active)) or [(0.0, 1.0)]
    total = sum(until - since for since, until in merged)
    fold = min(_FOLD_WIDTH, (right - left) * 0.3 / max(1, len(merged) - 1))
    available = right - left - fold * (len(merged) - 1)
    stretches, position = [], left
    for since, until in merged:
        width = available * (until - since) / total
        stretches.append(Stretch(since, until, position, position + width))
        position += width + fold
    return TimeScale(tuple(stretches))


def _merge_spans(spans: Sequence[tuple[float, float]]) -> list[tuple[float, float]]:
    """Merge spans whose gaps are too short to collapse, and widen each to at least two seconds."""
    longest = max(_SHORTEST_FOLD_SECONDS, _FOLD_SHARE * _covered_seconds(spans))
    merged: list[tuple[float, float]] = []
    for since, until in spans:
        if merged and since - merged[-1][1] <= longest:
            merged[-1] = (merged[-1][0], max(merged[-1][1], until))
        else:
            merged.append((since, until))
    return [(since, until) if until - since >= 2 else (since - 1, until + 1) for since, until in merged]


def _covered_seconds(spans: Sequence[tuple[float, float]]) -> float:
    covered, reached = 0.0, -math.inf
    for since, until in spans:
        covered += max(0.0, until - max(since, reached))
        reached = max(reached, until)
    return covered


@dataclass(frozen=True, slots=True)
class LinearScale:
    """A linear axis with 0 at `bottom` and `maximum` at `top`."""

    maximum: float
    bottom: float
    top: float

    def y(self, value: float) -> float:
        """Return the y position of a value, clamped to the axis."""
        return _interpolate(min(max(value, 0.0), self.maximum), 0.0, self.maximum, self.bottom, self.top)

    def ticks(self) -> tuple[Tick, ...]:
        return tuple(Tick(self.y(value), f"{value:g}") for value in (0.0, self.maximum / 2, self.maximum))


def linear_scale(largest: float, bottom: float, top: float) -> LinearScale:
    """Build an axis from 0 to the next round number at or above `largest`."""
    power = 10.0 ** math.floor(math.log10(largest)) if largest > 0 else 1.0
    maximum = next(step * power for step in (1, 1.2, 1.6, 2, 3, 4, 6, 8, 10) if step * power >= largest * 0.999)
    return LinearScale(maximum, bottom, top)


@dataclass(frozen=True, slots=True)
class LogScale:
    """A logarithmic latency axis from 10**low to 10**high milliseconds."""

    low: int
    high: int
    bottom: float
    top: float

    def y(self, milliseconds: float) -> float:
        """Return the y position of a latency, clamped to the axis."""
        exponent = min(max(math.log10(max(milliseconds, 1e-9)), self.low), self.high)
        return _interpolate(exponent, self.low, self.high, self.bottom, self.top)

    def ticks(self) -> tuple[Tick, ...]:
        return tuple(Tick(self.y(10.0**power), _latency(power)) for power in range(self.low, self.high + 1))


def log_scale(values: Iterable[float], bottom: float, top: float) -> LogScale:
    """Build an axis that covers all positive values; 1 ms to 1 s if there are none."""
    exponents = [math.log10(value) for value in values if value > 0] or [0.0, 3.0]
    low = math.floor(min(exponents))
    return LogScale(low, max(low + 1, math.ceil(max(exponents))), bottom, top)


def place_labels(spans: Sequence[tuple[float, float]], rows: int) -> tuple[int, ...]:
    """Assign each label a row so that none overlap; labels that fit nowhere go into the last row.

    Args:
        spans: The left and right edge of each label, sorted by left edge.
    """
    ends = [-math.inf] * rows
    chosen = []
    for left, right in spans:
        row = next((row for row in range(rows) if ends[row] <= left), rows - 1)
        ends[row] = right
        chosen.append(row)
    return tuple(chosen)


def _interpolate(value: float, low: float, high: float, start: float, end: float) -> float:
    return start + (end - start) * (value - low) / (high - low) if high > low else start


def _clock(at: float, step: int) -> str:
    timestamp = datetime.fromtimestamp(at, UTC)
    if step >= 86400:
        return f"{timestamp:%d %b}"
    return f"{timestamp:%H:%M}" if step % 60 == 0 else f"{timestamp:%H:%M:%S}"


def _latency(power: int) -> str:
    return f"{10.0 ** (power - 3):g} s" if power >= 3 else f"{10.0**power:g} ms"
