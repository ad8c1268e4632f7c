# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's RabbitMQ broker."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts


@dataclass(frozen=True, kw_only=True)
class Queues:
    """The number of queues with a given problem, and the first few names."""

    count: int = 0
    names: tuple[str, ...] = ()

    def __str__(self) -> str:
        more = ", …" if self.count > len(self.names) else ""
        return f"{', '.join(self.names)}{more}"


@dataclass(frozen=True, kw_only=True)
class RabbitmqFacts(ServiceFacts):
    NAME = "rabbitmq"

    unit: str = "unknown"
    up: bool = False
    """False while a running broker waits for its cluster, is paused in a minority, or has crashed components."""
    crashed: tuple[str, ...] = ()
    """``metadata store`` or ``write-ahead log``. Only a restart of the broker starts them again."""
    members: tuple[str, ...] = ()
    """Erlang node names of the cluster members."""
    running: tuple[str, ...] = ()
    """The members that it sees running, including itself."""
    partitions: tuple[str, ...] = ()
    """The members that it has been partitioned from since its last restart."""
    alarms: tuple[str, ...] = ()
    """``memory``, ``disk`` or ``file_descriptor_limit``. Any alarm blocks publishers."""
    maintenance: bool = False
    """In maintenance mode, it accepts no clients and its replicas are stopped."""
    queues: int = 0
    leaders: int = 0
    """Quorum queues led by this node."""
    dead_letters: int = 0
    """Messages in the dead letter queue. Counted only on the node that leads it."""
    not_member: Queues = Queues()
    """Quorum queues without a local replica."""
    stopped: Queues = Queues()
    """Quorum queues with a stopped local replica."""
    leaderless: Queues = Queues()
    """Quorum queues with no leader known to this node."""
    unsynchronised: Queues = Queues()
    """Classic mirrored queues led by this node that have an unsynchronized mirror."""


FACTS = RabbitmqFacts
