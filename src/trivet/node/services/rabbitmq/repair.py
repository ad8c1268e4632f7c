# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect and repair a broker that is stopped, hung, crashed or outside its cluster, and missing or stopped replicas."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.common.repair import Repair, UpServers
from trivet.node.common.symptom import KILL, OUTAGE_CHECKS, TRANSIENT_CHECKS, RepairAction, Symptom, View, hung, stopped
from trivet.node.health.config import NodeConfig
from trivet.node.health.facts import NodeFacts
from trivet.node.services.rabbitmq.broker import as_agent_error
from trivet.node.services.rabbitmq.cluster import UNIT, broker_name, local_member
from trivet.node.services.rabbitmq.facts import RabbitmqFacts

JOIN = "join brokers"
GROW = "grow queues"
RESTART_REPLICAS = "restart replicas"
LEAVE_MAINTENANCE = "take clients"
SERVICE = "rabbitmq"


def symptoms(view: View) -> Iterator[Symptom]:
    broker = view.own.of(RabbitmqFacts)
    yield from stopped(view, SERVICE, (UNIT,))
    yield from hung(view, SERVICE, (UNIT,), broker.error, is_serving)
    if broker.error is not None or view.state(UNIT) != "active":
        return
    peers = {broker_name(name) for name, facts in view.peers.items() if is_serving(facts)}
    majority = 2 * len(peers) > len(view.config.members)
    if broker.crashed:
        # Regardless of the peers: the disks of all nodes tend to fill at the same time.
        reason = f"is not serving: its {' and '.join(broker.crashed)} crashed"
        yield _membership_symptom("crashed", reason, OUTAGE_CHECKS, RepairAction(KILL, (UNIT,)))
    elif not broker.up:
        if majority:
            yield _membership_symptom(
                "paused", "is not serving, although its peers are", TRANSIENT_CHECKS, RepairAction(KILL, (UNIT,))
            )
    elif majority and not peers & set(broker.members):
        yield _membership_symptom("not joined", "has not joined its peers' cluster", OUTAGE_CHECKS, RepairAction(JOIN))
    elif set(broker.partitions) & peers:
        reason = f"was partitioned from {', '.join(broker.partitions)} and has not been restarted since"
        yield _membership_symptom("cut off", reason, OUTAGE_CHECKS, RepairAction(KILL, (UNIT,)))
    else:
        yield from _member_symptoms(broker)


def is_serving(facts: NodeFacts) -> bool:
    broker = facts.of(RabbitmqFacts)
    return broker.error is None and broker.up and not broker.maintenance


def _membership_symptom(problem: str, reason: str, checks: int, remedy: RepairAction) -> Symptom:
    return Symptom(
        service=SERVICE, subject=UNIT, problem=problem, reason=f"the broker {reason}", looks=checks, remedy=remedy,
        alone=True,
    )  # fmt: skip


def _member_symptoms(broker: RabbitmqFacts) -> Iterator[Symptom]:
    """Yield the problems of a broker that is in its cluster. Drained services never get here."""
    if broker.maintenance:
        reason = "the broker is in maintenance mode and accepts no clients"
        yield Symptom(
            service=SERVICE, subject=UNIT, problem="aside", reason=reason, looks=TRANSIENT_CHECKS,
            remedy=RepairAction(LEAVE_MAINTENANCE),
        )  # fmt: skip
    elif broker.not_member.count:
        reason = f"queues without a local replica: {broker.not_member.count}"
        yield Symptom(
            service=SERVICE, subject="queues", problem="no copy", reason=reason, looks=OUTAGE_CHECKS,
            remedy=RepairAction(GROW),
        )  # fmt: skip
    elif broker.stopped.count:
        reason = f"queues whose local replica is not running: {broker.stopped.count}"
        yield Symptom(
            service=SERVICE, subject="queues", problem="stopped", reason=reason, looks=TRANSIENT_CHECKS,
            remedy=RepairAction(RESTART_REPLICAS),
        )  # fmt: skip


def _join(_arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    with as_agent_error():
        outcome = local_member(config).start()
    if outcome != "joined":
        raise AgentError(f"the broker has data from a separate cluster ({outcome}); resolve this manually")
    return "joined the cluster of the other brokers"


def _grow(_arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    with as_agent_error():
        grown = local_member(config).grow()
    return f"added a local replica to {len(grown)} queues"


def _restart_replicas(_arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    with as_agent_error():
        restarted = local_member(config).restart_replicas()
    return f"restarted the local replica of {restarted} queues"


def _leave_maintenance(_arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    with as_agent_error():
        local_member(config).leave_maintenance()
    return "the broker accepts clients again"


def _down_backends(config: NodeConfig, up: UpServers) -> tuple[str, ...]:
    return up.misses(config.name, SERVICE)


REPAIR = Repair(
    symptoms=symptoms,
    acts={JOIN: _join, GROW: _grow, RESTART_REPLICAS: _restart_replicas, LEAVE_MAINTENANCE: _leave_maintenance},
    unserved=_down_backends,
)
