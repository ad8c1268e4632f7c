# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for RabbitMQ. The power and network scenarios affect it too."""

from __future__ import annotations

from trivet.chaos.faults.kinds import NO_FAILURE, Daemon, Faults
from trivet.node.services.rabbitmq.facts import RabbitmqFacts
from trivet.node.services.rabbitmq.repair import is_serving

FAULTS = Faults(
    daemons=(Daemon("rabbitmq", "RabbitMQ", "rabbitmq-server.service", goal=NO_FAILURE, limit=300, optional=True),),
    serves=lambda facts: is_serving(facts) and not facts.of(RabbitmqFacts).leaderless.count,
)
