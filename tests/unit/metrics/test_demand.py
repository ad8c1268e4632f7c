# SPDX-License-Identifier: GPL-3.0-or-later
"""How many web nodes the load asks for."""

from __future__ import annotations

import pytest

from trivet.errors import InputError
from trivet.metrics.demand import Demand, Limits, decide

LIMITS = Limits(min=1, max=4, max_node_hours=100)


@pytest.mark.parametrize(
    ("demand", "there", "wanted", "reason"),
    [
        (Demand(now=2.4), 1, 1, "there are 2.4 machines full of work, and 4 are to be at most 60 % full"),
        (Demand(now=2.5), 1, 2, "2.5 machines"),
        (Demand(now=50), 1, 4, "trivet_autoscale.max is 4"),
        (Demand(now=0), 0, 1, "trivet_autoscale.min is 1"),
        (Demand(now=0.1, peak=3.5), 3, 3, "there were 3.5 within 900 s"),
        (Demand(now=0.1, peak=2.9), 3, 2, "at most 2.9 machines"),
        (Demand(now=0.1, peak=9), 1, 1, "there were 9.0"),
        (Demand(now=0.1, last_week=3.5, week_before=4), 1, 3, "each of the last two weeks had 3.5"),
        (Demand(now=0.1, last_week=3.5, week_before=4), 3, 3, "each of the last two weeks"),
        (Demand(now=0.1, last_week=9, week_before=0.1), 1, 1, "at most 0.1"),
        (Demand(now=9, node_hours=100), 2, 2, "max_node_hours of 30 days are used up"),
        (Demand(now=9, node_hours=100), 0, 1, "min is 1"),
        (Demand(now=9, changing=1), 0, 0, "a change has run"),
        (Demand(), 3, 3, "no load was recorded"),
    ],
)
def test_a_decision_says_why(demand: Demand, there: int, wanted: int, reason: str) -> None:
    decision = decide(LIMITS, demand, 3, there)
    assert decision.wanted == wanted and reason in decision.reason


@pytest.mark.parametrize(
    ("given", "said"),
    [
        (None, "is not set"),
        (True, "is no dictionary"),
        ({"min": 1}, "max is missing"),
        ({"min": 3, "max": 2}, "max is 2; it takes 3 to 100"),
        ({"min": "1", "max": 2}, "min is '1'"),
        ({"max": 2, "maximum": 3}, "and not maximum"),
        ({"max": 2, "target_percent": 0.6}, "target_percent is 0.6"),
    ],
)
def test_wrong_limits_are_refused_with_their_key(given: object, said: str) -> None:
    with pytest.raises(InputError, match=f"shop: trivet_autoscale.*{said}"):
        Limits.of({"trivet_autoscale": given}, "shop")
