# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the lines, labels and marks of a chart lie. Pure. The console draws them."""

from __future__ import annotations

import math
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from trivet.metrics.formatting import amount

WIDTH, HEIGHT = 340, 132
LEFT, RIGHT, TOP, BOTTOM = 50, 336, 8, 112


@dataclass(frozen=True, slots=True)
class Plot:
    """A chart in the units of an SVG.

    Attributes:
        lines: name, path, and the last value in words.
        levels: height and label of each line of the grid.
        times: the labels of its beginning and its end.
        marks: left edge, width and words of each change.
    """

    title: str
    lines: tuple[tuple[str, str, str], ...]
    levels: tuple[tuple[float, str], ...]
    times: tuple[str, str]
    marks: tuple[tuple[float, float, str], ...]


def plot(chart: Mapping[str, Any], figures: Mapping[str, Any]) -> Plot:
    """One of the ``charts`` of some figures."""
    start, unit = figures["start"], chart["unit"]
    span = figures["step"] * max((len(line) - 1 for line in chart["lines"].values()), default=0) or figures["seconds"]
    known = {name: [value for value in line if value is not None] for name, line in chart["lines"].items()}
    top = _rounded_up(max((max(line) for line in known.values() if line), default=0.0))
    lines = tuple(
        (name, _path(chart["lines"][name], top), amount(line[-1], unit)) for name, line in known.items() if line
    )
    scale = (RIGHT - LEFT) / span
    marks = tuple(
        (x, round(max(1.5, min(RIGHT - x, (mark["seconds"] or 0) * scale)), 1), mark["what"])
        for mark in figures["marks"]
        if LEFT <= (x := round(LEFT + (mark["began"] - start) * scale, 1)) <= RIGHT
    )
    levels = tuple((BOTTOM - (BOTTOM - TOP) * part, amount(top * part, unit)) for part in (0, 0.5, 1))
    form = "%H:%M" if span < 86000 else "%Y-%m-%d %H:%M"
    first, last = (time.strftime(form, time.gmtime(moment)) for moment in (start, start + span))
    return Plot(chart["title"], lines, levels, (first, f"{last} UTC"), marks)


def _rounded_up(value: float) -> float:
    if value <= 0:
        return 1.0
    power = 10.0 ** math.floor(math.log10(value))
    return max(0.02, next(step * power for step in (1, 2, 4, 6, 8, 10) if step * power >= value))


def _path(line: Sequence[float | None], top: float) -> str:
    """A gap stays a gap; a point between two gaps is a dot."""
    parts = []
    for index, value in enumerate(line):
        if value is not None:
            x = LEFT + (RIGHT - LEFT) * index / max(1, len(line) - 1)
            point = f"{x:.1f} {BOTTOM - (BOTTOM - TOP) * value / top:.1f}"
            parts.append(f"L{point}" if index and line[index - 1] is not None else f"M{point}h0")
    return "".join(parts)
