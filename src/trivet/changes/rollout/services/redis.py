# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollout hooks for Redis: primaries are switched over before their node stops."""

from __future__ import annotations

from trivet.changes.rollout.service_hooks import ClientCommands, NodeContext, ServiceHooks
from trivet.errors import RemoteError
from trivet.node.services.redis.roles import SESSIONS_FIRST


def hand_over(on: NodeContext) -> None:
    """Switch over each instance whose primary is on this node."""
    for instance in SESSIONS_FIRST:
        status = on.agent("redis", "status")["instances"][instance]
        if status["role"] == "master":
            _move(on, instance)
        elif primary := next((other for other in on.others if other.address == status["primary_address"]), None):
            # Complete an interrupted switchover. Returns immediately if there is none.
            _settle(on, instance, primary.name)


def hand_over_late(on: NodeContext) -> None:
    """Switch over primaries that Sentinel promoted on the drained node after another node failed.

    If Redis cannot be queried, rely on the playbook, which refuses to stop a primary.
    """
    try:
        instances = on.agent("redis", "status")["instances"]
    except RemoteError:
        return
    for instance in SESSIONS_FIRST:
        if instances[instance]["role"] == "master":
            _move(on, instance)


def _move(on: NodeContext, instance: str) -> None:
    on.tell(f"switching over the Redis {instance} primary")
    clients = ClientCommands("redis", (instance,))
    new = on.uncut(clients, lambda newest: _moved(on, instance, clients, newest))
    _settle(on, instance, new)


def _moved(on: NodeContext, instance: str, clients: ClientCommands, newest: int) -> str:
    """Attempt one switchover and return the new primary's node."""
    # Choose the candidate before holding connections: the choice takes longer than the switchover.
    chosen = str(on.agent("redis", "nominate", instance, "--owner", on.owner, timeout=60)["to"])
    failover = ("redis", "failover", instance, "--to", chosen)
    return on.held(f"redis_{instance}_primary", lambda: str(on.agent(*failover, timeout=60)["to"]), clients, newest)


def _let_go(on: NodeContext) -> None:
    for instance in SESSIONS_FIRST:
        on.let_go(ClientCommands("redis", (instance,)))


def _settle(on: NodeContext, instance: str, primary: str) -> None:
    """Wait until all Sentinels and replicas follow the new primary, and persist their roles."""
    on.agent("redis", "settled", instance, "--primary", primary, timeout=60)


# No `used_in`: an instance is down in either the primary or the replica backend, depending on its role.
HOOKS = ServiceHooks(
    sessions=("redis",),
    hand_over=hand_over,
    drained_in=("redis_cache_replica", "redis_session_replica"),
    let_go=_let_go,
    before_stop=hand_over_late,
)
