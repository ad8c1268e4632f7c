# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse PHP's per-request reports and count them by route. ``roles/php_fpm/templates/measure.php.j2`` sends them."""

from __future__ import annotations

import json
import math
import re
from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import accumulate

from trivet.node.services.metrics.samples import Sample, format_labels

BUCKETS = (0.01, 0.025, 0.05, 0.1, 0.2, 0.35, 0.5, 0.75, 1.0, 1.5, 2.5, 5.0, 10.0, 30.0, math.inf)
"""Upper bounds in seconds."""
MAX_ROUTES = 200
OTHER = "other"
ROUTE = re.compile(r"[A-Za-z0-9_/.*][A-Za-z0-9_/.*:-]{0,99}")
REQUEST_ID = re.compile(r"[0-9a-f][0-9a-f-]{7,63}")
MIN_FAILED_STATUS = 500


@dataclass(frozen=True, slots=True)
class Transaction:
    """One request that PHP has handled."""

    id: str
    route: str
    path: str
    """Without the query string."""
    mark: str
    """Name of the marker file that requests a profile of this path's next request."""
    status: int
    seconds: float
    cpu_seconds: float
    memory_bytes: int
    fatal: str = ""
    """The fatal error that ended the request, if any."""
    fatal_place: str = ""
    period_seconds: float = 0.0
    """The profiler's sampling period."""
    stacks: bytes = b""
    """The profile, as deflated collapsed stacks."""


def parse_datagram(datagram: bytes) -> Transaction | None:
    """Parse a JSON line followed by a profile; return None if invalid. Any application code can send a datagram."""
    header, _, stacks = datagram.partition(b"\n")
    try:
        report = json.loads(header)
        seconds, cpu, memory, period = (float(report[key]) for key in ("seconds", "cpu", "memory", "period"))
        status, route, request, mark = (
            int(report["status"]),
            str(report["route"]),
            str(report["id"]),
            str(report["mark"]),
        )
        path, fatal, place = (_text(report[key]) for key in ("path", "fatal", "place"))
    except (ValueError, KeyError, TypeError, OverflowError, RecursionError):
        return None
    is_in_range = all(0 <= number < 2**40 for number in (seconds, cpu, memory, period, status))
    if not (is_in_range and REQUEST_ID.fullmatch(request) and REQUEST_ID.fullmatch(mark)):
        return None
    route = route if ROUTE.fullmatch(route) else OTHER
    return Transaction(request, route, path, mark, status, seconds, cpu, int(memory), fatal, place, period, stacks)


def _text(value: object) -> str:
    """Truncate text and replace lone surrogates, which JSON allows but SQLite cannot store."""
    return str(value)[:8000].encode(errors="replace").decode()


@dataclass(slots=True)
class Totals:
    """The counters of one route, or of all routes."""

    buckets: list[int] = field(default_factory=lambda: [0] * len(BUCKETS))
    seconds: float = 0.0
    cpu_seconds: float = 0.0
    memory_bytes: int = 0
    failed: int = 0

    def add(self, item: Transaction) -> None:
        self.buckets[bisect_left(BUCKETS, item.seconds)] += 1
        self.seconds += item.seconds
        self.cpu_seconds += item.cpu_seconds
        self.memory_bytes += item.memory_bytes
        self.failed += item.status >= MIN_FAILED_STATUS

    def samples(self, name: str, labels: str = "") -> Iterator[Sample]:
        for bound, count in zip(BUCKETS, accumulate(self.buckets), strict=True):
            yield Sample(f"{name}_seconds_bucket", count, f'{labels},le="{"+Inf" if math.isinf(bound) else bound}"')
        yield Sample(f"{name}_seconds_count", sum(self.buckets), labels)
        yield Sample(f"{name}_seconds_sum", self.seconds, labels)
        yield Sample(f"{name}_cpu_seconds_total", self.cpu_seconds, labels)
        yield Sample(f"{name}_memory_bytes_total", self.memory_bytes, labels)
        yield Sample(f"{name}_failures_total", self.failed, labels)


class Routes:
    """Counters for up to :data:`MAX_ROUTES` routes. Additional routes are counted as :data:`OTHER`."""

    def __init__(self) -> None:
        self._all = Totals()
        self._routes: dict[str, Totals] = {}
        self._reported: set[str] = set()
        self._at_review: dict[str, float] = {}

    def add(self, item: Transaction) -> None:
        route = item.route if item.route in self._routes or len(self._routes) < MAX_ROUTES else OTHER
        if route not in self._routes:
            self._routes[route] = Totals()
        self._routes[route].add(item)
        self._all.add(item)

    def review(self) -> None:
        """Drop the routes idle since the last review. If the table is full, also drop its least busy quarter."""
        spent = {route: totals.seconds - self._at_review.get(route, 0.0) for route, totals in self._routes.items()}
        ranked = sorted(spent, key=spent.__getitem__)
        least = ranked[: MAX_ROUTES // 4] if len(ranked) >= MAX_ROUTES else []
        for route in {*least, *(route for route in ranked if not spent[route])}:
            del self._routes[route]
            self._reported.discard(route)
        self._at_review = {route: totals.seconds for route, totals in self._routes.items()}

    def samples(self) -> tuple[list[Sample], list[Sample]]:
        """Return zero samples for new series, and all current samples. Without the zeros, first requests are lost."""
        series = {"": ("php", "", self._all)}
        series |= {route: ("route", format_labels(route=route), totals) for route, totals in self._routes.items()}
        new = [series[route] for route in series.keys() - self._reported]
        self._reported = set(series)
        return (
            [sample for name, labels, _ in new for sample in Totals().samples(name, labels)],
            [sample for name, labels, totals in series.values() for sample in totals.samples(name, labels)],
        )
