# SPDX-License-Identifier: GPL-3.0-or-later
"""Chart definitions in Prometheus-compatible PromQL. ``$window`` is replaced with the interval between points."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from trivet.node.services.guard.rule_set import MAINTENANCE


@dataclass(frozen=True)
class Chart:
    """A chart definition.

    Attributes:
        unit: ``per second``, ``seconds``, ``ratio`` or ``count``.
        lines: Queries by line name. A name containing ``{label}`` gives one line per value of that label.
    """

    name: str
    title: str
    unit: str
    lines: Mapping[str, str]


def quantile(share: float, window: str = "$window", offset: str = "", series: str = "trivet_php_seconds_bucket") -> str:
    return f"histogram_quantile({share}, sum by (le) (rate({series}[{window}]{offset})))"


def failed(function: str, window: str) -> str:
    """Return the ``rate`` or ``increase`` of failed requests. HAProxy also counts the maintenance page as 5xx."""
    errors = f'sum({function}(trivet_requests_total{{status="5xx"}}[{window}]))'
    intended = f'sum({function}(trivet_guard_refused_total{{rule="{MAINTENANCE}"}}[{window}]))'
    return f"clamp_min({errors} - ({intended} or vector(0)), 0)"


def latency_chart(series: str = "trivet_php_seconds_bucket") -> Chart:
    shares = {"median": 0.5, "p95": 0.95, "p99": 0.99}
    return Chart("time", "Time in PHP", "seconds", {name: quantile(q, series=series) for name, q in shares.items()})


WORKERS_USED = "sum(avg_over_time(trivet_requests_in_flight[$window])) / sum(avg_over_time(trivet_workers[$window]))"
CHARTS = (
    Chart(
        "requests",
        "Requests",
        "per second",
        {
            "all": "sum(rate(trivet_requests_total[$window]))",
            "in PHP": "sum(rate(trivet_php_seconds_count[$window]))",
            "failed": failed("rate", "$window"),
        },
    ),
    latency_chart(),
    Chart("workers", "PHP workers in use", "ratio", {"above 100 % requests wait": WORKERS_USED}),
    Chart(
        "cpu",
        "CPU",
        "ratio",
        {
            "{instance}": 'rate(trivet_cpu_seconds_total{mode="busy"}[$window])'
            " / on (instance) sum by (instance) (rate(trivet_cpu_seconds_total[$window]))"
        },
    ),
    Chart(
        "memory",
        "Memory in use",
        "ratio",
        {
            "{instance}": "1 - min_over_time(trivet_memory_available_bytes[$window])"
            " / max_over_time(trivet_memory_bytes[$window])"
        },
    ),
    Chart(
        "disk",
        "Fullest disk",
        "ratio",
        {"{instance}": "1 - min by (instance) (min_over_time(trivet_disk_free_ratio[$window]))"},
    ),
    Chart(
        "database", "SQL statements", "per second", {"{instance}": "rate(trivet_database_statements_total[$window])"}
    ),
    Chart(
        "redis",
        "Redis memory in use",
        "ratio",
        {
            "{role}": "max by (role) (max_over_time(trivet_redis_memory_bytes[$window])"
            " / max_over_time(trivet_redis_memory_limit_bytes[$window]))"
        },
    ),
    Chart(
        "servers",
        "Web servers in service",
        "count",
        {"fewest": 'max(min_over_time(trivet_servers_up{backend="web"}[$window]))'},
    ),
    Chart(
        "guard",
        "Requests that match a guard rule",
        "per second",
        {name: f"sum(rate(trivet_guard_{name}_total[$window]))" for name in ("refused", "watched")},
    ),
)
