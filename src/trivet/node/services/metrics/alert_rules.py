# SPDX-License-Identifier: GPL-3.0-or-later
"""Alert rules on metrics. The agent sends the alerts; backups and certificates have their own rules."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, replace

from trivet.node.services.metrics.charts import WORKERS_USED, failed, quantile

KEEP_FIRING_SECONDS = 120
"""A rule keeps firing for this long after its last match, so that a value near its threshold is one incident."""
CHANGE_QUERY = "max(max_over_time(trivet_change[2m])) > 0"
"""No alert starts or resolves while a change holds the lease, or just afterwards."""


@dataclass(frozen=True)
class AlertRule:
    """An alert rule.

    Attributes:
        query: PromQL that returns a series while the condition holds.
        seconds: How long the condition must hold.
        reason: Message template, with ``{value}`` and the labels of the series.
        command: Template of the command to run next, with ``{environment}``.
    """

    name: str
    query: str
    seconds: int
    reason: str
    command: str = "trivet metrics {environment}"


_FAILED = failed("increase", "2m")
_P95 = quantile(0.95, "5m")
_USUAL = f"({quantile(0.95, '1h', ' offset 7d')} > 0 or {quantile(0.95, '1h', ' offset 1d')} > 0)"
ALERT_RULES = (
    AlertRule(
        "errors",
        f"{_FAILED} / sum(increase(trivet_requests_total[2m])) > 0.01 and {_FAILED} >= 3",
        300,
        "{value:.1%} of requests are failing",
        "trivet debug errors {environment}",
    ),
    AlertRule(
        "slow",
        f"{_P95} > 1 and {_P95} > 2 * {_USUAL} and sum(increase(trivet_php_seconds_count[5m])) >= 40",
        300,
        "the p95 response time is {value:.1f} s, more than twice the usual value at this hour",
    ),
    AlertRule(
        "workers",
        WORKERS_USED.replace("$window", "30s") + " >= 1",
        60,
        "all PHP workers are busy: {value:.1f} requests per worker",
    ),
    AlertRule(
        "disk",
        "trivet_disk_free_ratio < 0.4 and predict_linear(trivet_disk_free_bytes[24h], 3 * 86400) < 0"
        " and count_over_time(trivet_disk_free_bytes[24h]) > 6 * 240",
        300,
        "{path} on {instance} has {value:.0%} free and will be full within three days at this rate",
    ),
)


@dataclass(frozen=True, kw_only=True)
class Match:
    """A matching alert rule. Times are epoch seconds."""

    rule: str
    reason: str
    since: float
    last: float
    fires: bool = False


def format_reason(rule: AlertRule, labels: Mapping[str, str], value: float) -> str:
    return rule.reason.format_map(defaultdict(str, {**labels, "value": value}))


def update_matches(previous: tuple[Match, ...], reasons: Mapping[str, str] | None, now: float) -> tuple[Match, ...]:
    """Return the matches after one evaluation of the rules.

    Args:
        reasons: Messages of the rules that match now, by name. None during a change or if the query failed.
    """
    if reasons is None:
        return tuple(replace(item, last=now) for item in previous if item.fires)
    known = {item.rule: item for item in previous}
    matches = []
    for rule in ALERT_RULES:
        old = known.get(rule.name)
        if rule.name in reasons:
            since = old.since if old else now
            fires = bool(old and old.fires) or now - since >= rule.seconds
            matches.append(Match(rule=rule.name, reason=reasons[rule.name], since=since, last=now, fires=fires))
        elif old and old.fires and now - old.last < KEEP_FIRING_SECONDS:
            matches.append(old)
    return tuple(matches)
