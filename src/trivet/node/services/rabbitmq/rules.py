# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for RabbitMQ: one cluster, no paused or blocked broker, and every queue replicated on every node."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import TRANSITIONAL_STATES, Cluster, Rules, format_count, join_names
from trivet.node.health.findings import Finding, State
from trivet.node.services.proxy.findings import server_findings
from trivet.node.services.rabbitmq.cluster import UNIT, broker_name
from trivet.node.services.rabbitmq.dead_letters import DELIVERY_LIMIT, NAME
from trivet.node.services.rabbitmq.facts import Queues, RabbitmqFacts

SERVICE = "rabbitmq"


def findings(cluster: Cluster) -> Iterator[Finding]:
    brokers = {node: facts.of(RabbitmqFacts) for node, facts in cluster.members()}
    serving = {node: broker for node, broker in brokers.items() if broker.error is None and broker.up}
    node_findings = [finding for node, broker in brokers.items() for finding in _check_node(cluster, node, broker)]
    yield from node_findings
    yield from _check_members(cluster, serving)
    yield from _check_leaders(cluster, serving)
    # Informational: no message is lost, and no change needs to wait.
    if count := max((broker.dead_letters for broker in brokers.values()), default=0):
        reason = f"{format_count(count, 'message')} moved to the queue {NAME} after {DELIVERY_LIMIT} redeliveries"
        yield Finding(SERVICE, None, State.HEALTHY, reason, "to requeue them, see docs/how-to/options.md")
    yield from server_findings(cluster, SERVICE, (SERVICE,), node_findings)


def _check_node(cluster: Cluster, node: str, broker: RabbitmqFacts) -> Iterator[Finding]:
    if unreachable := cluster.unresponsive_finding(SERVICE, node, broker, UNIT, broker.unit):
        yield unreachable
    elif broker.crashed and broker.unit not in TRANSITIONAL_STATES:
        reason = f"is not serving: its {join_names(broker.crashed)} crashed, for example because the disk was full"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, f"systemctl restart {UNIT}"))
    elif not broker.up:
        # The unit is "activating" while the broker starts.
        state = State.BUSY if broker.unit in TRANSITIONAL_STATES else State.BROKEN
        reason = "is not serving: it is waiting for its cluster or cannot reach a majority"
        yield Finding(SERVICE, node, state, reason, cluster.logs(node, UNIT))
    else:
        yield from _check_serving_broker(cluster, node, broker)


def _check_serving_broker(cluster: Cluster, node: str, broker: RabbitmqFacts) -> Iterator[Finding]:
    command = cluster.on(node, "trivet-agent rabbitmq state")
    if broker.maintenance:
        resume_command = cluster.on(node, "trivet-agent rabbitmq take-part")
        yield Finding(SERVICE, node, State.BROKEN, "is in maintenance mode and accepts no clients", resume_command)
        return
    if broker.partitions:
        reason = f"was partitioned from {join_names(broker.partitions)} and has not been restarted since"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, f"systemctl restart {UNIT}"))
    if broker.alarms:
        reason = f"publishers are blocked by a resource alarm: {join_names(broker.alarms)}"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, "rabbitmq-diagnostics alarms"))
    for state, queues, description in (
        (State.BROKEN, broker.stopped, "is not running its replica of"),
        (State.BUSY, broker.not_member, "does not yet have a replica of"),
        (State.BUSY, broker.unsynchronised, "has unsynchronized mirrors for"),
    ):
        if queues.count:
            yield Finding(SERVICE, node, state, f"{description} {_describe_queues(queues)}", command)


def _describe_queues(queues: Queues) -> str:
    return f"{format_count(queues.count, 'queue')} ({queues})"


def _check_members(cluster: Cluster, serving: dict[str, RabbitmqFacts]) -> Iterator[Finding]:
    """Check that every broker lists exactly the expected members and sees all of them running."""
    expected = {broker_name(node.name) for node in cluster.expectation.nodes}
    for node, broker in serving.items():
        if set(broker.members) != expected:
            reason = f"its cluster has {join_names(broker.members)}; it should have {join_names(frozenset(expected))}"
            command = cluster.on(node, "trivet-agent rabbitmq state")
            yield Finding(SERVICE, node, State.BROKEN, reason, command)
    unseen = {node: expected - set(broker.running) for node, broker in serving.items()}
    reporters = [node for node, names in unseen.items() if names]
    if not reporters:
        return
    absent = frozenset(
        node.name
        for node in cluster.expectation.nodes
        if any(broker_name(node.name) in names for names in unseen.values())
    )
    transitioning = frozenset(
        node for node, facts in cluster.members() if facts.of(RabbitmqFacts).unit in TRANSITIONAL_STATES
    )
    reason = f"{join_names(absent)} is down according to {join_names(reporters)}"
    yield Finding(
        SERVICE, None, cluster.absence(SERVICE, absent, transitioning), reason, cluster.logs(min(absent), UNIT)
    )


def _check_leaders(cluster: Cluster, serving: dict[str, RabbitmqFacts]) -> Iterator[Finding]:
    """Report leaderless queues once, from the broker that sees the most."""
    active = {node: broker for node, broker in serving.items() if not broker.maintenance}
    if not active:
        return
    node = max(active, key=lambda name: active[name].leaderless.count)
    if (queues := active[node].leaderless).count:
        reason = f"{_describe_queues(queues)} without a leader: publishing and consuming are blocked"
        yield Finding(SERVICE, None, State.BROKEN, reason, cluster.on(node, "trivet-agent rabbitmq state"))


RULES = Rules(findings)
