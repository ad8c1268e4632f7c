# SPDX-License-Identifier: GPL-3.0-or-later
"""The samples of the guard's counters."""

from __future__ import annotations

import pytest

from tests.unit.agent_views import config
from trivet.node.common.errors import AgentError
from trivet.node.services.guard.proxy import Counts
from trivet.node.services.guard.rule_set import Rule, RuleSet
from trivet.node.services.metrics import readings
from trivet.node.services.metrics.samples import Sample

RULES = RuleSet(rules=(Rule(id="block-3", kind="block"), Rule(id="block-2", kind="block", expires=1.0)))


@pytest.fixture(autouse=True)
def only_the_guard(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("_machine", "_proxy", "_change", "_database"):
        monkeypatch.setattr(readings, name, lambda _: [])
    monkeypatch.setattr(readings, "_redis", lambda _: [Sample("later", 1)])
    monkeypatch.setattr(readings.store, "load", lambda: RULES)


def test_records_this_nodes_active_rules_and_the_maintenance_page(monkeypatch: pytest.MonkeyPatch) -> None:
    table = dict.fromkeys(("block-1", "block-2", "block-3", "bots", "maintenance"), Counts(watched=2, refused=5))
    monkeypatch.setattr(readings.proxy, "counts", lambda _, node_id: {2: table}[node_id])
    assert readings.read_samples(config(2))[:-1] == [
        Sample(f"guard_{name}_total", count, f',rule="{rule}"')
        for rule in ("block-3", "bots", "maintenance")
        for name, count in (("refused", 5), ("watched", 2))
    ]
    assert readings.read_samples(config(4)) == []


def test_other_samples_continue_without_haproxy(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> None:
        raise AgentError("HAProxy is not responding")

    monkeypatch.setattr(readings.proxy, "counts", fail)
    assert readings.read_samples(config(1)) == [Sample("later", 1)]
