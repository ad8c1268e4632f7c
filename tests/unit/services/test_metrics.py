# SPDX-License-Identifier: GPL-3.0-or-later
"""Health and repair rules for metrics."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.unit.agent_views import healthy, leased, unit, view, with_services
from trivet.node.agent.repair import Policy, decide
from trivet.node.common.symptom import RepairAction, View
from trivet.node.health.cluster import Cluster
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.facts import NodeFacts, by_name
from trivet.node.health.findings import State
from trivet.node.services.metrics.alert_rules import Match
from trivet.node.services.metrics.facts import MetricsFacts
from trivet.node.services.metrics.repair import symptoms
from trivet.node.services.metrics.rules import findings
from trivet.node.specs.metrics import RECORDER_UNIT, STORE_UNIT
from trivet.node.specs.registry import terms_of

FIRES = Match(rule="errors", reason="5% fail", since=0, last=0, fires=True)
WAITS = replace(FIRES, rule="slow", fires=False)


def seen(name: str, *, lease: bool = False, **said: MetricsFacts) -> View:
    cluster = {node: with_services(facts, said.get(node, MetricsFacts())) for node, facts in healthy().items()}
    cluster = unit(unit(cluster, name, RECORDER_UNIT, "active"), name, STORE_UNIT, "active")
    found = view(leased(cluster, "n3") if lease else cluster, name)
    return replace(found, config=replace(found.config, terms=terms_of({"metrics_enabled": True})))


@pytest.mark.parametrize(
    "facts",
    [
        MetricsFacts(error="no round"),
        MetricsFacts(store_error="read only"),
        MetricsFacts(export_error="dropped"),
        MetricsFacts(matches=(FIRES, WAITS, replace(FIRES, rule="of a later Trivet"))),
    ],
)
def test_metrics_problems_never_block_a_change(facts: MetricsFacts) -> None:
    expected = DesiredState("test", (ExpectedNode("n1", "192.0.2.1"),))
    (found,) = findings(Cluster(expected, {"n1": NodeFacts(node="n1", services=by_name(facts))}))
    assert found.state is State.HEALTHY and found.is_note


def test_one_node_alerts_for_a_rule_from_any_store_except_during_a_change() -> None:
    def alerts(name: str, lease: bool = False) -> list[str]:
        looked = seen(name, lease=lease, n2=MetricsFacts(matches=(FIRES, WAITS)))
        return [item.symptom.next_command for item in decide(looked, {}, 0, Policy()).notices if item.alert]

    assert [alerts(name) for name in ("n1", "n2", "n3")] == [["trivet debug errors test"], [], []]
    assert alerts("n1", lease=True) == []


@pytest.mark.parametrize(
    ("facts", "remedy"),
    [
        (
            MetricsFacts(error="the recorder gave no answer in 120 s", matches=(FIRES,)),
            RepairAction("kill", (RECORDER_UNIT,)),
        ),
        (MetricsFacts(store_error="the store at a: timed out"), RepairAction("kill", (STORE_UNIT,))),
        (MetricsFacts(store_error="the store at a answers 503: read-only mode"), None),
    ],
)
def test_restarts_a_hung_unit_and_only_alerts_on_a_full_disk(facts: MetricsFacts, remedy: RepairAction | None) -> None:
    assert [item.remedy for item in symptoms(seen("n1", n1=facts))] == [remedy]
