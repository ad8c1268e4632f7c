# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the local broker's view of the cluster."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, unit_state
from trivet.node.services.rabbitmq import questions
from trivet.node.services.rabbitmq.broker import Broker, Refused
from trivet.node.services.rabbitmq.cluster import UNIT, broker_name
from trivet.node.services.rabbitmq.facts import Queues, RabbitmqFacts


def collect(config: NodeConfig, deadline: Deadline) -> RabbitmqFacts:
    unit = unit_state(f"{UNIT}.service", deadline)
    try:
        return parse(Broker(broker_name(config.name)).evaluate(questions.LOOK, deadline.call()), unit)
    except (NoAnswer, Refused) as error:
        return RabbitmqFacts(error=str(error), down=isinstance(error, NotRunning), unit=unit)


def parse(said: Mapping[str, Any], unit: str) -> RabbitmqFacts:
    """Parse the broker's status. A broker that is not serving reports only ``up`` and ``members``."""
    return RabbitmqFacts(
        unit=unit,
        up=said["up"] is True,
        members=tuple(sorted(said["members"])),
        running=tuple(sorted(said.get("running", ()))),
        partitions=tuple(sorted(said.get("partitions", ()))),
        alarms=tuple(sorted(set(said.get("alarms", ())))),
        maintenance=said.get("maintenance") is True,
        queues=int(said.get("queues", 0)),
        leaders=int(said.get("leaders", 0)),
        dead_letters=int(said.get("dead_letters", 0)),
        not_member=_queues(said, "not_member"),
        stopped=_queues(said, "stopped"),
        leaderless=_queues(said, "leaderless"),
        unsynchronised=_queues(said, "unsynchronised"),
    )


def _queues(said: Mapping[str, Any], name: str) -> Queues:
    summary = said.get(name) or {}
    return Queues(count=int(summary.get("count", 0)), names=tuple(sorted(summary.get("names", ()))))


COLLECT = Collect(facts=RabbitmqFacts, full=collect, members_only=True)
