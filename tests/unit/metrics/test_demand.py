# SPDX-License-Identifier: GPL-3.0-or-later
"""Autoscaling decisions and limits."""

from __future__ import annotations

import pytest

from trivet.errors import InputError
from trivet.metrics.demand import Demand, Limits, decide

LIMITS = Limits(min=1, max=4, max_node_hours=100)


@pytest.mark.parametrize(
    ("demand", "there", "wanted", "reason"),
    [
        (Demand(now=2.4), 1, 1, "load would fill 2.4 machines (4 running, utilization target 60 %)"),
        (Demand(now=2.5), 1, 2, "2.5 machines"),
        (Demand(now=50), 1, 4, "trivet_autoscale.max is 4"),
        (Demand(now=0), 0, 1, "trivet_autoscale.min is 1"),
        (Demand(now=0.1, peak=3.5), 3, 3, "the 900 s peak was 3.5"),
        (Demand(now=0.1, peak=2.9), 3, 2, "at most 2.9 machines"),
        (Demand(now=0.1, peak=9), 1, 1, "peak was 9.0"),
        (Demand(now=0.1, last_week=3.5, week_before=4), 1, 3, "the last two weeks would fill 3.5"),
        (Demand(now=0.1, last_week=3.5, week_before=4), 3, 3, "forecast from the last two weeks"),
        (Demand(now=0.1, last_week=9, week_before=0.1), 1, 1, "at most 0.1"),
        (Demand(now=9, node_hours=100), 2, 2, "max_node_hours (100 per 30 days) is used up"),
        (Demand(now=9, node_hours=100), 0, 1, "min is 1"),
        (Demand(now=9, changing=1), 0, 0, "a change ran"),
        (Demand(), 3, 3, "no load was recorded"),
    ],
)
def test_decision_includes_its_reason(demand: Demand, there: int, wanted: int, reason: str) -> None:
    decision = decide(LIMITS, demand, 3, there)
    assert decision.wanted == wanted and reason in decision.reason


@pytest.mark.parametrize(
    ("given", "said"),
    [
        (None, "is not set"),
        (True, "is not a dictionary"),
        ({"min": 1}, "max is missing"),
        ({"min": 3, "max": 2}, "max is 2; it must be 3 to 100"),
        ({"min": "1", "max": 2}, "min is '1'"),
        ({"max": 2, "maximum": 3}, "unknown key maximum"),
        ({"max": 2, "target_percent": 0.6}, "target_percent is 0.6"),
    ],
)
def test_rejects_invalid_limits_by_key(given: object, said: str) -> None:
    with pytest.raises(InputError, match=f"shop: trivet_autoscale.*{said}"):
        Limits.of({"trivet_autoscale": given}, "shop")
