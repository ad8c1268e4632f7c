# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for RabbitMQ."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import NodeContext, ServiceHooks, Upgrade

WAIT_SECONDS = 60.0


def drain_broker(context: NodeContext) -> None:
    """Move queue leaders to other nodes and close client connections with an AMQP close.

    Connections last for hours, so the node would otherwise never become idle.
    """
    response = context.agent("rabbitmq", "hand-over", "--wait", str(WAIT_SECONDS), timeout=WAIT_SECONDS + 60)
    context.tell(f"RabbitMQ: moved {response['leaders']} queue leaders, closed {response['connections']} connections")


def copy_queues(context: NodeContext) -> None:
    """Add replicas of queues that were declared while the node was down. The health check reports missing ones."""
    context.try_agent("RabbitMQ", "rabbitmq", "grow", timeout=120)


def resume_broker(context: NodeContext) -> None:
    """Accept clients again and rebalance the queue leaders."""
    context.agent("rabbitmq", "take-part", timeout=120)


def check_upgrade(upgrade: Upgrade) -> Iterator[Refusal]:
    """Refuse an upgrade to a version that could neither join the cluster nor read its data.

    RabbitMQ 4.0 upgrades only from 3.13 with all stable feature flags enabled (see "Upgrading RabbitMQ" in its docs).
    """
    old, new = upgrade.before.rabbitmq, upgrade.after.rabbitmq
    if old != new:
        yield Refusal(
            f"RabbitMQ {new} cannot join a {old} cluster or read its data",
            "see docs/how-to/upgrade-debian.md for how to upgrade with RabbitMQ disabled",
        )


HOOKS = ServiceHooks(
    drain=drain_broker,
    drained_in=("rabbitmq",),
    catch_up=copy_queues,
    used_in=("rabbitmq",),
    used=resume_broker,
    undo=resume_broker,
    judge_upgrade=check_upgrade,
)
