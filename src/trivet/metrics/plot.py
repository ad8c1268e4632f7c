# SPDX-License-Identifier: GPL-3.0-or-later
"""Compute the layout of a chart's lines, labels and marks for the console to draw."""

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
    """A chart in SVG coordinates.

    Attributes:
        lines: The name, SVG path and formatted last value of each line.
        levels: The height and label of each grid line.
        times: The labels for the start and the end.
        marks: The left edge, width and description of each change.
    """

    title: str
    lines: tuple[tuple[str, str, str], ...]
    levels: tuple[tuple[float, str], ...]
    times: tuple[str, str]
    marks: tuple[tuple[float, float, str], ...]


def plot(chart: Mapping[str, Any], summary: Mapping[str, Any]) -> Plot:
    """Lay out one of a summary's ``charts``."""
    start, unit = summary["start"], chart["unit"]
    span = summary["step"] * max((len(line) - 1 for line in chart["lines"].values()), default=0) or summary["seconds"]
    present = {name: [value for value in line if value is not None] for name, line in chart["lines"].items()}
    top = _rounded_up(max((max(line) for line in present.values() if line), default=0.0))
    lines = tuple(
        (name, _path(chart["lines"][name], top), amount(line[-1], unit)) for name, line in present.items() if line
    )
    scale = (RIGHT - LEFT) / span
    marks = tuple(
        (x, round(max(1.5, min(RIGHT - x, (mark["seconds"] or 0) * scale)), 1), mark["what"])
        for mark in summary["marks"]
        if LEFT <= (x := round(LEFT + (mark["began"] - start) * scale, 1)) <= RIGHT
    )
    levels = tuple((BOTTOM - (BOTTOM - TOP) * part, amount(top * part, unit)) for part in (0, 0.5, 1))
    time_format = "%H:%M" if span < 86000 else "%Y-%m-%d %H:%M"
    first, last = (time.strftime(time_format, time.gmtime(timestamp)) for timestamp in (start, start + span))
    return Plot(chart["title"], lines, levels, (first, f"{last} UTC"), marks)


def _rounded_up(value: float) -> float:
    if value <= 0:
        return 1.0
    power = 10.0 ** math.floor(math.log10(value))
    return max(0.02, next(step * power for step in (1, 2, 4, 6, 8, 10) if step * power >= value))


def _path(line: Sequence[float | None], top: float) -> str:
    """Build a line's SVG path. Missing values leave gaps, and an isolated value is drawn as a dot."""
    parts = []
    for index, value in enumerate(line):
        if value is not None:
            x = LEFT + (RIGHT - LEFT) * index / max(1, len(line) - 1)
            point = f"{x:.1f} {BOTTOM - (BOTTOM - TOP) * value / top:.1f}"
            parts.append(f"L{point}" if index and line[index - 1] is not None else f"M{point}h0")
    return "".join(parts)
