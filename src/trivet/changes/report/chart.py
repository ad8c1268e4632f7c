# SPDX-License-Identifier: GPL-3.0-or-later
"""Compute the layout of the report's chart; the template renders it as SVG."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from trivet.changes.report.change import Attempt, Change, Ending
from trivet.changes.report.formatting import clock, count, duration, latency
from trivet.changes.report.measured import Measurement, Point, timeline_points
from trivet.changes.report.scales import (
    LinearScale,
    LogScale,
    Stretch,
    Tick,
    TimeScale,
    linear_scale,
    log_scale,
    place_labels,
    time_scale,
)
from trivet.model import labels

WIDTH = 1000.0
LEFT = 104.0
RIGHT = 988.0
LANE_HEIGHT = 34.0
BLOCK_HEIGHT = 24.0
FLAG_HEIGHT = 18.0
_FLAG_ROWS = 3
_THROUGHPUT_HEIGHT = 84.0
_LATENCY_HEIGHT = 128.0
_FAILURES_HEIGHT = 22.0
_CHARACTER_WIDTH = 6.6
"""A generous estimate of one character's width, since the text is not measured."""
_MIN_WIDTH = 1.5
_INTERRUPTED_WIDTH = 16.0

# The color group of each step: the node is being drained, is out of service, or is returning to service.
FAMILIES: Mapping[str, str] = {
    "hand over": "leave",
    "drain": "leave",
    "gateway": "leave",
    "stop": "out",
    "resize": "out",
    "patch": "out",
    "upgrade": "out",
    "reboot": "out",
    "replace": "out",
    "start": "out",
    "gate": "back",
    "undrain": "back",
    "soak": "back",
    # Web nodes are out of service from the first scale-out step until HAProxy uses them.
    "create": "out",
    "admit": "out",
    "configure": "out",
    "enter": "back",
    "leave": "out",
    "remove": "out",
    "forget": "out",
}
_TONES: Mapping[str, str] = {
    "failed": "bad",
    "halted": "bad",
    "aborted": "bad",
    "resumed": "good",
    "stop requested": "warning",
    "replanned": "warning",
    "rolled back": "warning",
}


@dataclass(frozen=True, slots=True)
class Block:
    """The bar for one attempt at a step. `shade` (1 to 4) distinguishes steps in the same color group."""

    x: float
    y: float
    width: float
    family: str
    shade: int
    ending: str
    label: str
    title: str


@dataclass(frozen=True, slots=True)
class Lane:
    """The row of a node."""

    name: str
    label: str
    y: float
    blocks: tuple[Block, ...]


@dataclass(frozen=True, slots=True)
class EventMarker:
    """An event marker: a vertical line with a label above it."""

    x: float
    y: float
    anchor: str
    tone: str
    label: str
    title: str


@dataclass(frozen=True, slots=True)
class Phase:
    """A phase of the probe; the change itself is shaded."""

    x: float
    width: float
    name: str
    label_x: float
    anchor: str
    shaded: bool


@dataclass(frozen=True, slots=True)
class Panel:
    """The frame and value axis of a curve."""

    title: str
    top: float
    bottom: float
    ticks: tuple[Tick, ...]


@dataclass(frozen=True, slots=True)
class Mark:
    """An interval in which requests failed."""

    x: float
    width: float
    title: str


@dataclass(frozen=True, slots=True)
class Blank:
    """An interval without data: a collapsed pause, or a time when the probe was not running."""

    x: float
    width: float
    title: str
    label: str


@dataclass(frozen=True, slots=True)
class Curves:
    """The probe's measurements, drawn below the lanes. Curves are SVG path data."""

    phases: tuple[Phase, ...]
    phases_top: float
    unmeasured: tuple[Blank, ...]
    """Intervals of the change during which the probe was not running."""
    throughput: Panel
    answered: str
    failed: str
    latency: Panel
    p50: str
    p99: str
    failures_top: float
    failures_bottom: float
    marks: tuple[Mark, ...]
    no_failure: bool
    none_x: float
    readouts: tuple[tuple[float, str], ...]
    """The x position and tooltip text of each point."""
    seconds_per_point: int


@dataclass(frozen=True, slots=True)
class Chart:
    """The complete chart, in a box of `WIDTH` by `height`."""

    height: float
    lanes_top: float
    lanes: tuple[Lane, ...]
    flags: tuple[EventMarker, ...]
    curves: Curves | None
    folds: tuple[Blank, ...]
    ticks: tuple[Tick, ...]
    axis: float
    steps: tuple[tuple[str, str, int], ...]
    """The legend: step, family and shade."""


def draw(change: Change, measured: Measurement | None) -> Chart:
    scale = time_scale(_active_spans(change, measured), LEFT, RIGHT)
    flags, lanes_top = _event_markers(change, scale)
    shades = _shades(change.step_names)
    lanes = tuple(
        _lane(change, name, lanes_top + number * LANE_HEIGHT, scale, shades)
        for number, name in enumerate(change.node_names)
    )
    bottom = lanes_top + len(lanes) * LANE_HEIGHT
    curves = _curves(measured, scale, bottom + 12) if measured else None
    axis = (curves.failures_bottom if curves else bottom) + 4
    return Chart(
        height=axis + 24,
        lanes_top=lanes_top,
        lanes=lanes,
        flags=flags,
        curves=curves,
        folds=tuple(map(_fold, scale.folds)),
        ticks=scale.ticks(),
        axis=axis,
        steps=tuple((step, *shades[step]) for step in change.step_names),
    )


def _active_spans(change: Change, measured: Measurement | None) -> Iterable[tuple[float, float]]:
    for item in change.attempts:
        yield item.began, item.began if item.ended is None else item.ended
    for event in change.events:
        yield event.at, event.at
    if change.began is not None and change.ended is not None:
        yield change.began, change.began
        yield change.ended, change.ended
    if measured:
        yield measured.began, measured.ended


def _shades(steps: Sequence[str]) -> dict[str, tuple[str, int]]:
    """Return the color group and shade of each step; adjacent steps in a group get different shades."""
    counts: Counter[str] = Counter()
    shades = {}
    for step in steps:
        family = FAMILIES.get(step, "other")
        shades[step] = (family, counts[family] % 4 + 1)
        counts[family] += 1
    return shades


def _lane(change: Change, name: str, y: float, scale: TimeScale, shades: Mapping[str, tuple[str, int]]) -> Lane:
    attempts = change.of(name)
    top = y + (LANE_HEIGHT - BLOCK_HEIGHT) / 2
    limits = [*(scale.x(item.began) for item in attempts[1:]), RIGHT]
    blocks = tuple(
        _block(item, next_x, top, scale, shades[item.step]) for item, next_x in zip(attempts, limits, strict=False)
    )
    return Lane(name, _truncate(name, LEFT - 12), y, blocks)


def _block(attempt: Attempt, next_x: float, y: float, scale: TimeScale, shade: tuple[str, int]) -> Block:
    left = scale.x(attempt.began)
    step = labels.label(attempt.step)
    if attempt.ended is None:
        # The end time is unknown, so draw a short bar that does not overlap the next one.
        width = min(_INTERRUPTED_WIDTH, next_x - left)
        title = f"{attempt.node}: {step}, started {clock(attempt.began)} UTC, interrupted: the journal records no end"
    else:
        width = scale.x(attempt.ended) - left
        title = (
            f"{attempt.node}: {step}, {duration(attempt.seconds)}, {clock(attempt.began)}–{clock(attempt.ended)} UTC"
        )
    if attempt.ending is Ending.FAILED:
        title += f", failed: {attempt.error or 'no reason recorded'}"
    width = max(_MIN_WIDTH, width)
    label = step if len(step) * _CHARACTER_WIDTH + 8 <= width else ""
    longer = f"{step} {duration(attempt.seconds)}"
    if attempt.seconds is not None and len(longer) * _CHARACTER_WIDTH + 8 <= width:
        label = longer
    return Block(left, y, width, *shade, ending=attempt.ending.value.replace(" ", "-"), label=label, title=title)


def _event_markers(change: Change, scale: TimeScale) -> tuple[tuple[EventMarker, ...], float]:
    """Return the event markers, and the y position at which the lanes start below them."""
    shown = sorted((event for event in change.events if event.kind in _TONES), key=lambda event: event.at)
    # Show a failed step and the halt that follows it as one marker.
    halts = [event.at for event in shown if event.kind == "halted"]
    shown = [event for event in shown if event.kind != "failed" or not any(0 <= at - event.at < 5 for at in halts)]
    spans = []
    for event in shown:
        x, width = scale.x(event.at), len(event.kind) * _CHARACTER_WIDTH + 14
        spans.append((x, "start", x, x + width) if x + width <= WIDTH else (x, "end", x - width, x))
    rows = place_labels([(left, right) for _, _, left, right in spans], _FLAG_ROWS)
    flags = tuple(
        EventMarker(
            x=x,
            y=row * FLAG_HEIGHT,
            anchor=anchor,
            tone=_TONES[event.kind],
            label=event.kind,
            title=f"{clock(event.at)} UTC: {event.kind} {event.text}".strip(),
        )
        for event, (x, anchor, _, _), row in zip(shown, spans, rows, strict=True)
    )
    return flags, (max(rows) + 1) * FLAG_HEIGHT + 6 if rows else 4.0


def _curves(measured: Measurement, scale: TimeScale, top: float) -> Curves:
    samples = timeline_points(measured)
    per_point = max(1, round(samples[0].seconds)) if samples else 1
    throughput_top = top + 40
    latency_top = throughput_top + _THROUGHPUT_HEIGHT + 34
    failures_top = latency_top + _LATENCY_HEIGHT + 16
    rates = [(point.answered or 0) + (point.failed or 0) for point in samples]
    answered = linear_scale(max([*rates, 1.0]), throughput_top + _THROUGHPUT_HEIGHT, throughput_top)
    latency_values = [value for point in samples for value in (point.p50_ms, point.p99_ms) if value is not None]
    latencies = log_scale(latency_values, latency_top + _LATENCY_HEIGHT, latency_top)
    marks = _marks(measured, samples, scale)
    return Curves(
        phases=_phases(measured, scale),
        phases_top=top,
        unmeasured=_unmeasured(scale.x(measured.began), scale.x(measured.ended)),
        throughput=Panel("successful requests per second", throughput_top, answered.bottom, answered.ticks()),
        answered=_area(samples, scale, answered, lambda point: (0.0, point.answered)),
        failed=_area(samples, scale, answered, _stacked),
        latency=Panel("latency (logarithmic)", latency_top, latencies.bottom, latencies.ticks()),
        p50=_line(samples, scale, latencies, lambda point: point.p50_ms),
        p99=_line(samples, scale, latencies, lambda point: point.p99_ms),
        failures_top=failures_top,
        failures_bottom=failures_top + _FAILURES_HEIGHT,
        marks=marks,
        no_failure=not marks and not measured.report.total.failures and bool(measured.report.total.requests),
        none_x=(scale.x(measured.began) + scale.x(measured.ended)) / 2,
        readouts=tuple((round(scale.x(_middle(point)), 1), _point_text(point)) for point in samples),
        seconds_per_point=per_point,
    )


def _unmeasured(start_x: float, end_x: float) -> tuple[Blank, ...]:
    spans = ((LEFT, start_x), (end_x, RIGHT))
    text = "not measured"
    title = "the probe did not run here: availability was not measured"
    return tuple(
        Blank(left, right - left, title, text if len(text) * _CHARACTER_WIDTH < right - left else "")
        for left, right in spans
        if right - left > _MIN_WIDTH
    )


def _stacked(point: Point) -> tuple[float, float | None]:
    if not point.failed or point.answered is None:
        return 0.0, None
    return point.answered, point.answered + point.failed


def _area(
    samples: Sequence[Point],
    scale: TimeScale,
    values: LinearScale,
    value_of: Callable[[Point], tuple[float, float | None]],
) -> str:
    """Return a path with one column per point between a lower and an upper value; skip points with no upper value."""
    path = []
    for point in samples:
        low, high = value_of(point)
        if high is not None:
            left, right = scale.x(point.at), scale.x(point.at + point.seconds)
            path.append(f"M{left:.1f} {values.y(low):.1f}V{values.y(high):.1f}H{right:.1f}V{values.y(low):.1f}Z")
    return "".join(path)


def _line(
    samples: Sequence[Point], scale: TimeScale, values: LogScale, value_of: Callable[[Point], float | None]
) -> str:
    """Return a path through the centers of the points, with gaps where data is missing."""
    path = []
    last: Point | None = None
    for point in samples:
        value = value_of(point)
        if value is None:
            last = None
            continue
        joined = last is not None and point.at - (last.at + last.seconds) < 0.5
        position = f"{scale.x(_middle(point)):.1f} {values.y(value):.1f}"
        # `h.1` makes an isolated point visible; a zero-length line is not drawn.
        path.append(f"L{position}" if joined else f"M{position}h.1")
        last = point
    return "".join(path)


def _middle(point: Point) -> float:
    return point.at + point.seconds / 2


def _marks(measured: Measurement, samples: Sequence[Point], scale: TimeScale) -> tuple[Mark, ...]:
    """Mark the failed requests in the timeline, and the lost orders that were detected afterwards."""
    marks = [_mark(scale, point.at, point.at + point.seconds, point.failures) for point in samples if point.failures]
    failed_seconds = {second.second for second in measured.report.timeline if second.failures}
    late = Counter(int(item.at) for item in measured.report.failures if int(item.at) not in failed_seconds)
    marks += [_mark(scale, measured.began + at, measured.began + at + 1, failed) for at, failed in late.items()]
    return tuple(sorted(marks, key=lambda mark: mark.x))


def _mark(scale: TimeScale, since: float, until: float, failed: int) -> Mark:
    left = scale.x(since)
    return Mark(left, max(2.5, scale.x(until) - left), f"{clock(since)} UTC: {count(failed)} failed")


def _phases(measured: Measurement, scale: TimeScale) -> tuple[Phase, ...]:
    marks = measured.report.marks
    ends = [*(mark.at for mark in marks[1:]), measured.report.seconds]
    phases = []
    for number, (mark, end) in enumerate(zip(marks, ends, strict=True)):
        left, right = scale.x(measured.began + mark.at), scale.x(measured.began + end)
        first, last = number == 0, number == len(marks) - 1
        fits = len(mark.phase) * _CHARACTER_WIDTH <= right - left
        anchor = "middle" if fits else "start" if first else "end" if last else "none"
        label_x = {"middle": (left + right) / 2, "start": left, "end": right, "none": left}[anchor]
        phases.append(Phase(left, max(0.0, right - left), mark.phase, label_x, anchor, number % 2 == 1))
    return tuple(phases)


def _point_text(point: Point) -> str:
    answered = "" if point.answered is None else f" · {point.answered:.0f} succeeded/s"
    lost = f" · {count(point.failures)} FAILED" if point.failures else " · 0 failed"
    return f"{clock(point.at)} UTC{answered}{lost} · p50 {latency(point.p50_ms)} · p99 {latency(point.p99_ms)}"


def _fold(pause: Stretch) -> Blank:
    length = duration(pause.until - pause.since)
    return Blank(pause.left, pause.right - pause.left, f"{length} without journal entries or probe data", length)


def _truncate(text: str, width: float) -> str:
    max_length = max(1, int(width / _CHARACTER_WIDTH))
    return text if len(text) <= max_length else text[: max_length - 1] + "…"
