# SPDX-License-Identifier: GPL-3.0-or-later
"""A scenario's result: the impact on clients, detection and recovery times, and whether it needed an operator. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from itertools import pairwise
from typing import Any, Self

from trivet.chaos.scenario import Goal, Scenario
from trivet.chaos.timeline import Detection, Recovery
from trivet.node.health import formats
from trivet.probe import FailureKind, ProbeReport

ORDER_FAILURES = frozenset({FailureKind.ORDER_LOST, FailureKind.ORDER_DUPLICATE})
"""Failures that order verification finds afterwards. The request itself succeeded."""


@dataclass(frozen=True, slots=True)
class ClientImpact:
    """What the probe measured over its whole run. Times are in seconds.

    Attributes:
        longest_gap: the longest time without a response from any address.
        other_gap: the longest gap on an address of a node that was not targeted.
        home_gap: the longest gap on the target node's address; None unless exactly one node was targeted.
        order_gap: the longest time without an accepted order, up to the end of the load.
        orders_again: the time from reverting the fault to the first accepted order.
        orders_acknowledged: None if the workload places no orders. Order goals are then ignored.
        orders_lost: acknowledged orders that are missing on some node; None if a node could not be checked.
        failures_by_request: the number of failed requests for each kind of request, such as ``search``.
        last_failure_seconds_by_request: the time from reverting the fault, or else from injecting it, to the start of
            the last failed request of each kind; 0 if none failed after that.
        last_failure_seconds: the largest of these; None in results of earlier versions.
    """

    requests: int
    failed_before: int
    failed_reads: int
    failed_writes: int
    failures_by_kind: dict[str, int]
    longest_gap: float
    other_gap: float | None
    home_gap: float | None
    order_gap: float | None
    orders_again: float | None
    orders_acknowledged: int | None
    orders_lost: int | None
    orders_double: int | None
    failures_by_request: dict[str, int] = field(default_factory=dict)
    last_failure_seconds_by_request: dict[str, float] = field(default_factory=dict)
    last_failure_seconds: float | None = None

    @property
    def failed(self) -> int:
        return self.failed_reads + self.failed_writes


@dataclass(frozen=True, slots=True)
class ScenarioResult:
    """The result of one scenario.

    Attributes:
        at: the start time, in UTC.
        struck: the target nodes.
        skipped: why the scenario was not run.
        detected_after: seconds from the injection to the first detection; None if it was never detected.
        recovered_after: seconds until the lab was healthy; None on timeout.
        alone: the lab recovered without the fault being reverted. If so, ``recovered_after`` counts from the
            injection, otherwise from the revert.
        human_needed: reverting the fault was not enough, and a manual repair was applied.
        said: the last problems reported before the timeout, with their suggested commands.
        left: the lab was still unhealthy after the manual repair.
        missed: the ways in which the goal was missed.
        serving_again_seconds: see :func:`trivet.chaos.timeline.serving_again`.
        last_failure_target_seconds: the scenario's target for ``customers.last_failure_seconds``, if it has one.
    """

    scenario: str
    group: str
    sentence: str
    goal: str
    at: str
    struck: tuple[str, ...] = ()
    skipped: str | None = None
    detected_after: float | None = None
    detected_by: str | None = None
    recovered_after: float | None = None
    alone: bool = False
    customers: ClientImpact | None = None
    human_needed: bool = False
    human_expected: bool = False
    said: tuple[str, ...] = ()
    left: bool = False
    missed: tuple[str, ...] = ()
    serving_again_seconds: dict[str, float | None] = field(default_factory=dict)
    last_failure_target_seconds: float | None = None

    @property
    def ok(self) -> bool:
        """Whether the goal was met or the scenario was skipped."""
        return not self.missed

    def to_dict(self) -> dict[str, Any]:
        """Return the fields as JSON data, plus ``ok``."""
        return {"ok": self.ok, **asdict(self)}

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Self:
        """Parse the output of :meth:`to_dict`. Raise TypeError for invalid data."""
        values = formats.known_keys(cls, data)
        for name in ("struck", "said", "missed"):
            values[name] = tuple(values.get(name, ()))
        if values.get("customers") is not None:
            values["customers"] = ClientImpact(**formats.known_keys(ClientImpact, values["customers"]))
        return cls(**values)


def empty_result(scenario: Scenario, at: str) -> ScenarioResult:
    return ScenarioResult(scenario.name, scenario.group, scenario.sentence, str(scenario.goal), at)


def build_result(
    scenario: Scenario,
    at: str,
    target_nodes: Sequence[str],
    impact: ClientImpact,
    detected: Detection | None,
    recovered: Recovery | None,
    problems: Sequence[str] = (),
    *,
    still_unhealthy: bool = False,
) -> ScenarioResult:
    needs_operator = recovered is None
    return replace(
        empty_result(scenario, at),
        struck=tuple(target_nodes),
        detected_after=round(detected.seconds, 1) if detected else None,
        detected_by=detected.by if detected else None,
        recovered_after=round(recovered.seconds, 1) if recovered else None,
        alone=recovered is not None and recovered.alone,
        customers=impact,
        human_needed=needs_operator,
        human_expected=scenario.human,
        said=tuple(problems),
        left=still_unhealthy,
        missed=(*goal_violations(scenario.goal, impact), *_recovery_violations(scenario, needs_operator, problems)),
        last_failure_target_seconds=scenario.goal.last_failure_target,
    )


def measure_impact(
    report: ProbeReport, homes: Mapping[str, str], target_nodes: Sequence[str], orders: Sequence[float]
) -> ClientImpact:
    """Compute the client impact from the probe's report.

    Args:
        homes: the home node of each probe URL.
        orders: the scheduled times of acknowledged orders, in seconds from the probe's start.
    """
    marks = {mark.phase: mark.at for mark in report.marks}
    other_gaps = [gap.seconds for url, gap in report.gateway_gaps.items() if homes[url] not in target_nodes]
    target_gaps = [gap.seconds for url, gap in report.gateway_gaps.items() if homes[url] in target_nodes]
    since = marks.get("undone", marks.get("during", 0.0))
    last_failures = {
        request: round(max(0.0, (figures.last_failure_at or 0.0) - since), 1)
        for request, figures in sorted(report.kinds.items())
    }
    failures: dict[str, int] = {}
    kinds: Counter[str] = Counter()
    for request, figures in report.kinds.items():
        failed = {kind: count for kind, count in figures.failures_by_kind.items() if kind not in ORDER_FAILURES}
        failures[request] = sum(failed.values())
        kinds.update(failed)
    writes = sum(failures.get(request, 0) for request in report.contract.writes)
    order_report = report.orders
    return ClientImpact(
        requests=report.total.requests,
        failed_before=report.phases["before"].failures,
        failed_reads=kinds.total() - writes,
        failed_writes=writes,
        failures_by_kind=dict(kinds),
        longest_gap=report.longest_gap.seconds,
        other_gap=max(other_gaps, default=None),
        home_gap=target_gaps[0] if len(target_gaps) == 1 else None,
        order_gap=_longest_interval(orders, marks.get("during", 0.0), report.seconds) if order_report else None,
        orders_again=_time_to_first(orders, marks.get("undone")) if order_report else None,
        orders_acknowledged=order_report.acknowledged if order_report else None,
        orders_lost=order_report.missing if order_report and order_report.verified else None,
        orders_double=order_report.duplicates if order_report and order_report.verified else None,
        failures_by_request=dict(sorted(failures.items())),
        last_failure_seconds_by_request=last_failures,
        last_failure_seconds=max(last_failures.values(), default=0.0),
    )


def goal_violations(goal: Goal, impact: ClientImpact) -> tuple[str, ...]:
    problems = []
    has_orders = impact.orders_acknowledged is not None
    if has_orders and impact.orders_lost is None:
        problems.append("the orders could not be verified on every node")
    elif impact.orders_lost:
        problems.append(f"{impact.orders_lost} acknowledged orders lost")
    if impact.orders_double:
        problems.append(f"{impact.orders_double} duplicate orders")
    if goal.failed is not None and impact.failed > goal.failed:
        problems.append(f"{impact.failed} failed requests instead of {goal.failed}")
    for name, limit, seconds in (
        ("longest gap", goal.gap, impact.longest_gap),
        ("longest gap on the other addresses", goal.other_gap, impact.other_gap),
        ("longest gap on the target's address", goal.home_gap, impact.home_gap),
        ("longest time without an order", goal.order_gap if has_orders else None, impact.order_gap),
        ("orders accepted again after", goal.orders_again if has_orders else None, impact.orders_again),
        ("last failed request after", goal.last_failure, impact.last_failure_seconds),
    ):
        if limit is not None and (seconds is None or seconds > limit):
            problems.append(f"{name} {'never' if seconds is None else f'{seconds:.1f} s'} instead of {limit:g} s")
    return tuple(problems)


def _recovery_violations(scenario: Scenario, needs_operator: bool, problems: Sequence[str]) -> tuple[str, ...]:
    if needs_operator and not scenario.human:
        return (f"not healthy within {scenario.limit:g} s",)
    if needs_operator and not any("next: " in problem for problem in problems):
        return ("the health report suggests no command for the operator",)
    return ()


def _longest_interval(times: Sequence[float], start: float, end: float) -> float:
    """Return the longest interval without any of ``times``. It begins at ``start`` if none of them is earlier."""
    ordered = sorted([min([start, *times]), *times, end])
    return round(max(later - earlier for earlier, later in pairwise(ordered)), 3)


def _time_to_first(times: Sequence[float], since: float | None) -> float | None:
    if since is None:
        return None
    first = min((timestamp for timestamp in times if timestamp >= since), default=None)
    return None if first is None else round(first - since, 3)
