# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide how many web nodes the load requires.

HAProxy sends every web server the same number of requests, so capacity is measured in units of the smallest machine.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import MISSING, asdict, dataclass, fields
from typing import Any

from trivet.errors import InputError
from trivet.node.specs.metrics import INTERVAL_SECONDS

VARIABLE = "trivet_autoscale"
MAX_NODES = 100
FORECAST_MINUTES = 25
"""Forecast horizon: long enough to create a machine and warm its opcache."""
WEEK_MINUTES = 7 * 1440


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """The ``trivet_autoscale`` settings.

    Attributes:
        min: Minimum number of web nodes, in addition to the service nodes.
        target_percent: Target utilization of the PHP workers and of the CPUs.
        calm_seconds: How long the load must stay low before nodes are removed.
        max_node_hours: Budget for all web nodes over 30 days, after which none is added above ``min``. 0 for no limit.
    """

    min: int = 0
    max: int
    target_percent: int = 60
    calm_seconds: int = 900
    max_node_hours: int = 0

    @classmethod
    def of(cls, variables: Mapping[str, Any], inventory: object) -> Limits:
        """Read the limits from an inventory's variables. Raises ``InputError`` if they are missing or invalid."""
        settings, hint = variables.get(VARIABLE), f"set {VARIABLE}: {{min: 0, max: 4}} (docs/how-to/web-nodes.md)"
        if not isinstance(settings, Mapping):
            raise InputError(
                f"{inventory}: {VARIABLE} is {'not set' if settings is None else 'not a dictionary'}", hint
            )
        ranges = {
            "min": (0, MAX_NODES),
            "max": (settings.get("min", 0), MAX_NODES),
            "target_percent": (10, 90),
            "calm_seconds": (60, 86400),
            "max_node_hours": (0, MAX_NODES * 720),
        }
        if unknown := sorted(map(str, settings.keys() - ranges.keys())):
            raise InputError(f"{inventory}: {VARIABLE} has unknown key {unknown[0]} (valid: {', '.join(ranges)})", hint)
        for item in fields(cls):
            value, (minimum, maximum) = settings.get(item.name, item.default), ranges[item.name]
            if not isinstance(value, int) or isinstance(value, bool) or not minimum <= value <= maximum:
                actual = "missing" if value is MISSING else repr(value)
                raise InputError(
                    f"{inventory}: {VARIABLE}.{item.name} is {actual}; it must be {minimum} to {maximum}", hint
                )
        return cls(**settings)


@dataclass(frozen=True, slots=True, kw_only=True)
class Demand:
    """The load, as the number of machines whose workers or CPUs it would fill. None if nothing was recorded.

    Attributes:
        now: Mean over the last minute.
        peak: Maximum over the last ``calm_seconds``.
        last_week: Maximum over the forecast horizon, one week ago.
        changing: Positive if a change held the lease within the last minute.
    """

    now: float | None = None
    peak: float | None = None
    last_week: float | None = None
    week_before: float | None = None
    node_hours: float | None = None
    changing: float | None = None


def queries(limits: Limits) -> dict[str, str]:
    """Return the PromQL query for each field of :class:`Demand`."""
    workers = "sum(avg_over_time(trivet_requests_in_flight[1m])) / min(max_over_time(trivet_workers[1m]))"
    processors = "sum(rate(trivet_php_cpu_seconds_total[1m])) / min(max_over_time(trivet_cpus[1m]))"
    load = f"(({workers}) > ({processors}) or ({processors}))"
    forecast_query = f"max_over_time({load}[{FORECAST_MINUTES}m:1m] offset {{}}m)"
    return {
        "now": load,
        "peak": f"max_over_time({load}[{limits.calm_seconds}s:30s])",
        "last_week": forecast_query.format(WEEK_MINUTES - FORECAST_MINUTES),
        "week_before": forecast_query.format(2 * WEEK_MINUTES - FORECAST_MINUTES),
        "node_hours": f"sum(sum_over_time(trivet_web_node[30d])) * {INTERVAL_SECONDS} / 3600",
        "changing": "max(max_over_time(trivet_change[1m]))",
    }


@dataclass(frozen=True, slots=True)
class Decision:
    """An autoscaling decision: the current and desired numbers of web nodes, and the reason."""

    web_nodes: int
    wanted: int
    reason: str
    demand: Demand

    def to_dict(self) -> dict[str, Any]:
        """Return the decision as JSON-serializable data."""
        return asdict(self)


def decide(limits: Limits, demand: Demand, service_nodes: int, web_nodes: int) -> Decision:
    """Scale out for the current load or the load forecast from two previous weeks. Scale in after a quiet period."""

    def needed(load: float) -> int:
        return math.ceil(round(load * 100 / limits.target_percent, 6)) - service_nodes

    def clamp(wanted: int, reason: str) -> Decision:
        clamped = max(limits.min, min(limits.max, wanted))
        bound = "" if clamped == wanted else f"; {VARIABLE}.{'min' if clamped > wanted else 'max'} is {clamped}"
        return Decision(web_nodes, clamped, reason + bound, demand)

    if demand.changing:
        return Decision(web_nodes, web_nodes, "a change ran within the last minute", demand)
    if demand.now is None:
        return clamp(web_nodes, "no load was recorded in the last minute")
    forecast = min(demand.last_week or 0.0, demand.week_before or 0.0)
    load = max(demand.now, forecast)
    summary = "the current load" if load == demand.now else "the load forecast from the last two weeks"
    summary += f" would fill {load:.1f} machines"
    summary += f" ({service_nodes + web_nodes} running, utilization target {limits.target_percent} %)"
    if needed(load) > web_nodes:
        if limits.max_node_hours and (demand.node_hours or 0) >= limits.max_node_hours:
            return clamp(web_nodes, f"{summary}; max_node_hours ({limits.max_node_hours} per 30 days) is used up")
        return clamp(needed(load), summary)
    peak = max(load, demand.peak or 0.0)
    if max(0, needed(peak)) < web_nodes:
        return clamp(
            max(0, needed(peak)), f"the load has needed at most {peak:.1f} machines for {limits.calm_seconds} s"
        )
    return clamp(web_nodes, summary if peak == load else f"{summary}; the {limits.calm_seconds} s peak was {peak:.1f}")
