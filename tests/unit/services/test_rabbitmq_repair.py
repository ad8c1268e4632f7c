# SPDX-License-Identifier: GPL-3.0-or-later
"""The healer's symptoms and repair actions for RabbitMQ."""

from __future__ import annotations

from dataclasses import replace

import pytest

from trivet.node.common.symptom import KILL, START, View
from trivet.node.health.config import Member as NodeMember
from trivet.node.health.config import NodeConfig
from trivet.node.health.facts import HostFacts, NodeFacts, by_name
from trivet.node.services.rabbitmq.facts import Queues, RabbitmqFacts
from trivet.node.services.rabbitmq.repair import GROW, JOIN, LEAVE_MAINTENANCE, REPAIR, RESTART_REPLICAS

NODES = ("node-1", "node-2", "node-3")
BROKERS = tuple(f"rabbit@{name}" for name in NODES)
GOOD = RabbitmqFacts(unit="active", up=True, members=BROKERS, running=BROKERS)
SILENT = RabbitmqFacts(unit="active", error="no answer in 3.0 s from rabbit@node-1")


def facts(name: str, broker: RabbitmqFacts) -> NodeFacts:
    return NodeFacts(node=name, services=by_name(broker), host=HostFacts(units={"rabbitmq-server": broker.unit}))


def diagnose(own: RabbitmqFacts, *peers: RabbitmqFacts) -> list[tuple[str, str | None, bool]]:
    """Return the problem, repair action and one-node-at-a-time flag of each symptom on the first node."""
    members = tuple(NodeMember(name, number, f"192.0.2.{number}") for number, name in enumerate(NODES, 1))
    config = NodeConfig("test", NODES[0], 1, "192.0.2.1", "eth0", members)
    heard = {name: facts(name, broker) for name, broker in zip(NODES[1:], peers, strict=False)}
    symptoms = REPAIR.symptoms(View(config, facts(NODES[0], own), heard))
    return [(item.problem, item.remedy.kind if item.remedy else None, item.alone) for item in symptoms]


def test_healthy_broker_needs_no_repair() -> None:
    assert diagnose(GOOD, GOOD, GOOD) == []


@pytest.mark.parametrize("unit", ["inactive", "failed"])
def test_starts_a_stopped_broker(unit: str) -> None:
    down = RabbitmqFacts(unit=unit, error="failed to connect to node", down=True)
    assert diagnose(down, GOOD, GOOD) == [("down", START, False)]


def test_does_not_repair_a_broker_waiting_for_its_cluster() -> None:
    waiting = RabbitmqFacts(unit="activating", members=BROKERS)
    assert diagnose(waiting, waiting, waiting) == []
    paused = RabbitmqFacts(unit="active", members=BROKERS)
    assert diagnose(paused, GOOD) == []
    assert diagnose(paused, paused, GOOD) == []


def test_restarts_a_paused_broker_if_a_majority_is_serving() -> None:
    assert diagnose(RabbitmqFacts(unit="active", members=BROKERS), GOOD, GOOD) == [("paused", KILL, True)]


def test_kills_a_hung_broker_if_another_is_serving() -> None:
    assert diagnose(SILENT, GOOD, GOOD) == [("hangs", KILL, True)]
    assert diagnose(SILENT, SILENT, SILENT) == [("hangs", None, True)]


def test_joins_an_isolated_broker_to_the_cluster() -> None:
    alone = replace(GOOD, members=BROKERS[:1], running=BROKERS[:1])
    assert diagnose(alone, GOOD, GOOD) == [("not joined", JOIN, True)]
    assert diagnose(alone, GOOD) == []


def test_restarts_a_partitioned_broker() -> None:
    assert diagnose(replace(GOOD, partitions=(BROKERS[2],)), GOOD, GOOD) == [("cut off", KILL, True)]


def test_ends_a_leftover_maintenance_mode() -> None:
    assert diagnose(replace(GOOD, maintenance=True), GOOD, GOOD) == [("aside", LEAVE_MAINTENANCE, False)]


def test_adds_missing_queue_replicas() -> None:
    assert diagnose(replace(GOOD, not_member=Queues(count=2)), GOOD, GOOD) == [("no copy", GROW, False)]


def test_restarts_stopped_queue_replicas() -> None:
    assert diagnose(replace(GOOD, stopped=Queues(count=2)), GOOD, GOOD) == [("stopped", RESTART_REPLICAS, False)]


def test_restarts_a_broker_with_a_crashed_component_even_if_no_peer_is_serving() -> None:
    crashed = RabbitmqFacts(unit="active", members=BROKERS, crashed=("metadata store",))
    assert diagnose(crashed, GOOD, GOOD) == diagnose(crashed, crashed, crashed) == [("crashed", KILL, True)]
    assert diagnose(replace(crashed, unit="deactivating"), GOOD, GOOD) == []
