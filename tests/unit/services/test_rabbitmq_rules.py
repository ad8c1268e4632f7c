# SPDX-License-Identifier: GPL-3.0-or-later
"""RabbitMQ's health rules and fact parsing."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from trivet.node.health.cluster import Cluster
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.facts import Drain, HostFacts, NodeFacts, by_name
from trivet.node.health.findings import State
from trivet.node.services.proxy.facts import ProxiesFacts, ProxyServer
from trivet.node.services.rabbitmq.collect import parse
from trivet.node.services.rabbitmq.facts import Queues, RabbitmqFacts
from trivet.node.services.rabbitmq.rules import findings

NODES = ("node-1", "node-2", "node-3")
BROKERS = tuple(f"rabbit@{name}" for name in NODES)
GOOD = RabbitmqFacts(unit="active", up=True, members=BROKERS, running=BROKERS, queues=3, leaders=1)
SERVERS = tuple(
    ProxyServer(backend="rabbitmq", server=name, server_id=number, status="UP") for number, name in enumerate(NODES, 1)
)
SOME = Queues(count=7, names=("shop/orders",))


def check_health(drains: tuple[str, ...] = (), **brokers: RabbitmqFacts) -> list[tuple[str | None, State, str]]:
    """Return the node, state and reason of each finding. Nodes that are not given are healthy."""
    facts = {}
    for name in NODES:
        broker = brokers.get(name.replace("-", "_"), GOOD)
        host = HostFacts(drains={"rabbitmq": Drain(owner="run")} if name in drains else {})
        facts[name] = NodeFacts(node=name, services=by_name(broker, ProxiesFacts(servers=SERVERS)), host=host)
    nodes = tuple(ExpectedNode(name, f"192.0.2.{number}") for number, name in enumerate(NODES, 1))
    cluster = Cluster(DesiredState("test", nodes), facts)
    return [(item.node, item.state, item.reason) for item in findings(cluster)]


def test_three_brokers_in_one_cluster_are_healthy() -> None:
    assert check_health() == []


@pytest.mark.parametrize(
    ("broker", "state", "words"),
    [
        (RabbitmqFacts(unit="inactive", error="failed to connect", down=True), State.BROKEN, "is not running"),
        (RabbitmqFacts(unit="active", error="no answer in 3.0 s"), State.UNKNOWN, "not responding"),
        (RabbitmqFacts(unit="activating", error="failed to connect", down=True), State.BUSY, "activating"),
        (RabbitmqFacts(unit="active", members=BROKERS), State.BROKEN, "cannot reach a majority"),
        (RabbitmqFacts(unit="active", crashed=("metadata store",)), State.BROKEN, "its metadata store crashed"),
        (replace(GOOD, maintenance=True), State.BROKEN, "maintenance mode"),
        (replace(GOOD, partitions=(BROKERS[1],)), State.BROKEN, "partitioned"),
        (replace(GOOD, alarms=("memory",)), State.BROKEN, "resource alarm: memory"),
        (replace(GOOD, stopped=SOME), State.BROKEN, "7 queues (shop/orders, …)"),
        (replace(GOOD, not_member=SOME), State.BUSY, "does not yet have a replica"),
        (replace(GOOD, unsynchronised=SOME), State.BUSY, "unsynchronized mirrors"),
    ],
)
def test_reports_a_broker_problem_on_its_node(broker: RabbitmqFacts, state: State, words: str) -> None:
    found = check_health(node_1=broker)
    assert [item[1] for item in found if item[0] == "node-1"] == [state]
    assert words in found[0][2]


def test_reports_a_broker_in_a_separate_cluster() -> None:
    alone = replace(GOOD, members=BROKERS[:1], running=BROKERS[:1])
    found = check_health(node_1=alone)
    assert ("node-1", State.BROKEN) in [(node, state) for node, state, _ in found]


def test_missing_broker_is_busy_if_drained() -> None:
    stopped = RabbitmqFacts(unit="inactive", error="failed to connect", down=True)
    without = replace(GOOD, running=BROKERS[:2])
    others = {"node_1": without, "node_2": without, "node_3": stopped}
    assert [state for node, state, _ in check_health(**others) if node is None] == [State.BROKEN]
    assert [state for node, state, _ in check_health(drains=("node-3",), **others) if node is None] == [State.BUSY]


def test_leaderless_queue_is_a_cluster_finding() -> None:
    found = check_health(node_2=replace(GOOD, leaderless=SOME))
    assert [(node, state) for node, state, _ in found] == [(None, State.BROKEN)]


def test_dead_letters_are_reported_without_blocking_changes() -> None:
    found = check_health(node_2=replace(GOOD, dead_letters=7))
    assert [(node, state) for node, state, _ in found] == [(None, State.HEALTHY)]
    assert "7 messages moved to the queue trivet-dead-letters after 1000 redeliveries" in found[0][2]


def test_parses_the_broker_status() -> None:
    said: dict[str, Any] = {
        "up": True,
        "members": list(BROKERS),
        "running": list(BROKERS),
        "partitions": [],
        "alarms": ["memory", "memory"],
        "maintenance": False,
        "queues": 4,
        "leaders": 2,
        "dead_letters": 5,
        "stopped": {"count": 1, "names": ["shop/orders"]},
    }
    facts = parse(said, "active")
    assert (facts.alarms, facts.queues, facts.leaders, facts.dead_letters) == (("memory",), 4, 2, 5)
    assert facts.stopped == Queues(count=1, names=("shop/orders",))
    assert facts.not_member == Queues()
    assert parse({"up": False, "members": list(BROKERS)}, "active") == RabbitmqFacts(unit="active", members=BROKERS)
