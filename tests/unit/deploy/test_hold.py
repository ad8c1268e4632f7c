# SPDX-License-Identifier: GPL-3.0-or-later
"""A hold's duration is estimated in advance, and a short hold stays short."""

from __future__ import annotations

import json

import pytest

from tests.unit.environments import environment
from trivet.changes.deploy import steps
from trivet.changes.deploy.hold_decision import describe_expected_hold
from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.remote import RemoteResult


def journal(before="shop-1", tables=0.0, **seconds):
    change = {"kind": "deploy", "hold": "auto", "before": before}
    return {"change": change, "result": {"steps": seconds, "table_seconds": tables}}


def test_estimate_uses_the_last_hold_without_its_table_changes():
    failed = {**journal(), "result": None}
    history = [failed, journal(hook=9), journal(ship=99, hold=1, hook=70, warm=5, tables=40), journal(hold=1, hook=5)]
    assert describe_expected_hold(history, "auto", 12.0).startswith(
        "expect requests to be held for about 47 s (12 s for table changes)"
    )
    assert describe_expected_hold(history, "auto", 400.0).endswith("a request gets 503 after 300 s")


def test_first_installation_is_not_used_for_estimates():
    assert describe_expected_hold([journal(before=None, hold=1, hook=200)], "auto", 0.1) == ""


class Agents:
    """Agents with a given number of requests in flight at each hold. The first node's commands are recorded."""

    def __init__(self, in_flight, triggers=0, refuses=False):
        self.in_flight, self.triggers, self.refuses, self.done = iter(in_flight), triggers, refuses, []

    def in_parallel(self, question, nodes):
        return [question(next(iter(nodes)))]

    def run_agent(self, node, words, timeout=0):
        self.done.append(words[1])
        said = {"in_flight": next(self.in_flight)} if words[1] == "hold" else {"statements": self.triggers}
        return RemoteResult(node.name, 0, json.dumps(said), "")

    def parse_response(self, result, words):
        if self.refuses and words[1] == "extend":
            raise RemoteError("Row size too large")
        return json.loads(result.output)

    def extend(self):
        made = environment()
        steps.DeploySteps(made, self, "me", lambda *_: None).extend("shop-2", made.nodes[0].name)
        return " ".join(self.done)


@pytest.fixture(autouse=True)
def no_pause(monkeypatch):
    monkeypatch.setattr(steps, "SHORT_HOLD_SECONDS", (0, 0, 0))


def test_slow_request_releases_the_short_hold_and_retries():
    assert Agents([1, 0]).extend() == "hold release hold extend release follow-up"


def test_triggers_are_updated_in_a_separate_hold():
    assert Agents([0, 0], triggers=1).extend() == "hold extend release follow-up hold extend release"


@pytest.mark.parametrize(("in_flight", "why"), [([2, 2, 2], "2 requests were still in flight"), ([0], "Row size")])
def test_releases_requests_when_the_schema_change_fails(in_flight, why):
    agents = Agents(in_flight, refuses=True)
    with pytest.raises(ChangeHalted, match=why):
        agents.extend()
    assert agents.done[-1] == "release"
