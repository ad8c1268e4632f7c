# SPDX-License-Identifier: GPL-3.0-or-later
"""How many web nodes the load asks for, and why. Pure.

HAProxy gives every web server the same number of requests, so the smallest machine counts for all.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import MISSING, asdict, dataclass, fields
from typing import Any

from trivet.errors import InputError
from trivet.node.specs.metrics import INTERVAL_SECONDS

VARIABLE = "trivet_autoscale"
MOST_NODES = 100
AHEAD_MINUTES = 25
"""Enough to make a machine and to fill its opcache."""
WEEK_MINUTES = 7 * 1440


@dataclass(frozen=True, slots=True, kw_only=True)
class Limits:
    """``trivet_autoscale``.

    Attributes:
        min: web nodes that stay, beside the service nodes.
        target_percent: of the PHP workers, and of the processors, that PHP is to use.
        calm_seconds: for which the load has to be lower before nodes go.
        max_node_hours: of all web nodes within 30 days; beyond it none is added above ``min``. 0 for no limit.
    """

    min: int = 0
    max: int
    target_percent: int = 60
    calm_seconds: int = 900
    max_node_hours: int = 0

    @classmethod
    def of(cls, variables: Mapping[str, Any], inventory: object) -> Limits:
        """Read them from an inventory's variables.

        Raises:
            InputError: they are missing, or do not fit.
        """
        given, how = variables.get(VARIABLE), f"write {VARIABLE}: {{min: 0, max: 4}} (docs/how-to/web-nodes.md)"
        if not isinstance(given, Mapping):
            raise InputError(f"{inventory}: {VARIABLE} is {'not set' if given is None else 'no dictionary'}", how)
        ranges = {
            "min": (0, MOST_NODES),
            "max": (given.get("min", 0), MOST_NODES),
            "target_percent": (10, 90),
            "calm_seconds": (60, 86400),
            "max_node_hours": (0, MOST_NODES * 720),
        }
        if unknown := sorted(map(str, given.keys() - ranges.keys())):
            raise InputError(f"{inventory}: {VARIABLE} takes {', '.join(ranges)}, and not {unknown[0]}", how)
        for item in fields(cls):
            value, (least, most) = given.get(item.name, item.default), ranges[item.name]
            if not isinstance(value, int) or isinstance(value, bool) or not least <= value <= most:
                said = "missing" if value is MISSING else repr(value)
                raise InputError(f"{inventory}: {VARIABLE}.{item.name} is {said}; it takes {least} to {most}", how)
        return cls(**given)


@dataclass(frozen=True, slots=True, kw_only=True)
class Demand:
    """The load in machines that it would fill, by their workers or their processors; None where nothing is recorded.

    Attributes:
        now: the mean of the last minute.
        peak: its highest during the calm time.
        last_week: its highest during the next minutes, a week ago.
        changing: above 0 when a change has held the lease within the last minute.
    """

    now: float | None = None
    peak: float | None = None
    last_week: float | None = None
    week_before: float | None = None
    node_hours: float | None = None
    changing: float | None = None


def queries(limits: Limits) -> dict[str, str]:
    """In PromQL, by the attributes of :class:`Demand`."""
    workers = "sum(avg_over_time(trivet_requests_in_flight[1m])) / min(max_over_time(trivet_workers[1m]))"
    processors = "sum(rate(trivet_php_cpu_seconds_total[1m])) / min(max_over_time(trivet_cpus[1m]))"
    load = f"(({workers}) > ({processors}) or ({processors}))"
    ahead = f"max_over_time({load}[{AHEAD_MINUTES}m:1m] offset {{}}m)"
    return {
        "now": load,
        "peak": f"max_over_time({load}[{limits.calm_seconds}s:30s])",
        "last_week": ahead.format(WEEK_MINUTES - AHEAD_MINUTES),
        "week_before": ahead.format(2 * WEEK_MINUTES - AHEAD_MINUTES),
        "node_hours": f"sum(sum_over_time(trivet_web_node[30d])) * {INTERVAL_SECONDS} / 3600",
        "changing": "max(max_over_time(trivet_change[1m]))",
    }


@dataclass(frozen=True, slots=True)
class Decision:
    """How many web nodes there are, how many there are to be, and why."""

    web_nodes: int
    wanted: int
    reason: str
    demand: Demand

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return asdict(self)


def decide(limits: Limits, demand: Demand, service_nodes: int, web_nodes: int) -> Decision:
    """Add nodes for the load of now or for one that two weeks foretell; take them away after a calm time."""

    def needed(load: float) -> int:
        return math.ceil(round(load * 100 / limits.target_percent, 6)) - service_nodes

    def decided(wanted: int, reason: str) -> Decision:
        within = max(limits.min, min(limits.max, wanted))
        bound = "" if within == wanted else f"; {VARIABLE}.{'min' if within > wanted else 'max'} is {within}"
        return Decision(web_nodes, within, reason + bound, demand)

    if demand.changing:
        return Decision(web_nodes, web_nodes, "a change has run within the last minute", demand)
    if demand.now is None:
        return decided(web_nodes, "no load was recorded in the last minute")
    foretold = min(demand.last_week or 0.0, demand.week_before or 0.0)
    load = max(demand.now, foretold)
    told = f"{load:.1f} machines full of work"
    told = f"there are {told}" if load == demand.now else f"each of the last two weeks had {told} about now"
    told += f", and {service_nodes + web_nodes} are to be at most {limits.target_percent} % full"
    if needed(load) > web_nodes:
        if limits.max_node_hours and (demand.node_hours or 0) >= limits.max_node_hours:
            return decided(web_nodes, f"{told}; but the {limits.max_node_hours} max_node_hours of 30 days are used up")
        return decided(needed(load), told)
    peak = max(load, demand.peak or 0.0)
    if max(0, needed(peak)) < web_nodes:
        return decided(max(0, needed(peak)), f"at most {peak:.1f} machines full of work for {limits.calm_seconds} s")
    return decided(web_nodes, told if peak == load else f"{told}; there were {peak:.1f} within {limits.calm_seconds} s")
