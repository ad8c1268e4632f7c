# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for Redis: primaries are switched over before their node stops."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import ClientCommands, NodeContext, ServiceHooks
from trivet.errors import RemoteError
from trivet.node.services.redis.roles import SWITCHOVER_ORDER


def switch_over(context: NodeContext) -> None:
    for instance in SWITCHOVER_ORDER:
        status = context.agent("redis", "status")["instances"][instance]
        if status["role"] == "master":
            _move_primary(context, instance)
        elif primary := next((other for other in context.others if other.address == status["primary_address"]), None):
            # Complete an interrupted switchover. Returns immediately if there is none.
            _settle(context, instance, primary.name)


def switch_over_before_stop(context: NodeContext) -> None:
    """Switch over primaries that Sentinel promoted on the drained node after another node failed.

    If Redis cannot be queried, rely on the playbook, which refuses to stop a primary.
    """
    try:
        instances = context.agent("redis", "status")["instances"]
    except RemoteError:
        return
    for instance in SWITCHOVER_ORDER:
        if instances[instance]["role"] == "master":
            _move_primary(context, instance)


def _move_primary(context: NodeContext, instance: str) -> None:
    context.tell(f"switching over the Redis {instance} primary")
    clients = ClientCommands("redis", (instance,))
    new = context.switch_over_safely(clients, lambda newest: _attempt_switchover(context, instance, clients, newest))
    _settle(context, instance, new)


def _attempt_switchover(context: NodeContext, instance: str, clients: ClientCommands, newest: int) -> str:
    """Attempt one switchover and return the new primary's node."""
    # Choose the candidate before holding connections: the choice takes longer than the switchover.
    chosen = str(context.agent("redis", "nominate", instance, "--owner", context.owner, timeout=60)["to"])
    failover = ("redis", "failover", instance, "--to", chosen)
    return context.held(
        f"redis_{instance}_primary", lambda: str(context.agent(*failover, timeout=60)["to"]), clients, newest
    )


def _close_idle_connections(context: NodeContext) -> None:
    for instance in SWITCHOVER_ORDER:
        context.let_go(ClientCommands("redis", (instance,)))


def _settle(context: NodeContext, instance: str, primary: str) -> None:
    """Wait until all Sentinels and replicas follow the new primary, and persist their roles."""
    context.agent("redis", "settled", instance, "--primary", primary, timeout=60)


# No `used_in`: an instance is down in either the primary or the replica backend, depending on its role.
HOOKS = ServiceHooks(
    sessions=("redis",),
    hand_over=switch_over,
    drained_in=("redis_cache_replica", "redis_session_replica"),
    let_go=_close_idle_connections,
    before_stop=switch_over_before_stop,
)
