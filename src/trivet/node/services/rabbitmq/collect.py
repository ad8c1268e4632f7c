# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the local broker's view of the cluster."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, unit_state
from trivet.node.services.rabbitmq import queries
from trivet.node.services.rabbitmq.broker import Broker, BrokerError
from trivet.node.services.rabbitmq.cluster import UNIT, broker_name
from trivet.node.services.rabbitmq.facts import Queues, RabbitmqFacts


def collect(config: NodeConfig, deadline: Deadline) -> RabbitmqFacts:
    unit = unit_state(f"{UNIT}.service", deadline)
    try:
        return parse(Broker(broker_name(config.name)).evaluate(queries.STATUS, deadline.call()), unit)
    except (NoAnswer, BrokerError) as error:
        return RabbitmqFacts(error=str(error), down=isinstance(error, NotRunning), unit=unit)


def parse(status: Mapping[str, Any], unit: str) -> RabbitmqFacts:
    """Parse the broker's status. A broker that is not serving reports only ``up``, ``crashed`` and ``members``."""
    return RabbitmqFacts(
        unit=unit,
        up=status["up"] is True,
        crashed=tuple(status.get("crashed", ())),
        members=tuple(sorted(status["members"])),
        running=tuple(sorted(status.get("running", ()))),
        partitions=tuple(sorted(status.get("partitions", ()))),
        alarms=tuple(sorted(set(status.get("alarms", ())))),
        maintenance=status.get("maintenance") is True,
        queues=int(status.get("queues", 0)),
        leaders=int(status.get("leaders", 0)),
        dead_letters=int(status.get("dead_letters", 0)),
        not_member=_queues(status, "not_member"),
        stopped=_queues(status, "stopped"),
        leaderless=_queues(status, "leaderless"),
        unsynchronised=_queues(status, "unsynchronised"),
    )


def _queues(status: Mapping[str, Any], name: str) -> Queues:
    summary = status.get(name) or {}
    return Queues(count=int(summary.get("count", 0)), names=tuple(sorted(summary.get("names", ()))))


COLLECT = Collect(facts=RabbitmqFacts, full=collect, members_only=True)
