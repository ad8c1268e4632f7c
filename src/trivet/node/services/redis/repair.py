# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect and repair a stopped or hung Redis instance or Sentinel, and a second primary."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.common.repair import LivenessCheck, Repair, UpServers
from trivet.node.common.symptom import OUTAGE_CHECKS, RepairAction, Symptom, View, hung, stopped
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.health.facts import NodeFacts
from trivet.node.services.redis import recovery
from trivet.node.services.redis.collect import RedisClient, RedisReplyError, query_instance
from trivet.node.services.redis.facts import RedisFacts
from trivet.node.specs.redis import INSTANCES, SENTINEL_PORT

FOLLOW = "follow"
"""Make an instance a replica."""
RESYNC = "fresh copy"
"""Quarantine a replica's corrupt files and resync it from the primary."""
TRUNCATE = "truncate log"
"""Drop the corrupt end of a single node's append-only file."""
CALL_SECONDS = 3.0


def symptoms(view: View) -> Iterator[Symptom]:
    own = view.own.of(RedisFacts)
    yield from stopped(view, "redis", tuple(f"redis-{name}" for name in INSTANCES))
    for name in INSTANCES:
        instance = own.instance(name)
        yield from hung(view, "redis", (f"redis-{name}",), instance.error, partial(_serves_redis, name=name))
        if instance.is_working_primary and (primary := _elected_primary(view, name)):
            yield Symptom(
                service="redis",
                subject=name,
                problem="second primary",
                reason=f"{name} is a primary on this node, but most Sentinels report {primary}",
                looks=OUTAGE_CHECKS,
                remedy=RepairAction(FOLLOW, (name, primary)),
            )
    if "redis-sentinel" in view.config.units:
        yield from stopped(view, "redis", ("redis-sentinel",))
        errors = [own.sentinel(name).error for name in INSTANCES]
        if all(errors):
            yield from hung(view, "redis", ("redis-sentinel",), errors[0], _serves_sentinel)


def _serves_redis(facts: NodeFacts, name: str) -> bool:
    instance = facts.of(RedisFacts).instance(name)
    return instance.error is None and not instance.loading


def _serves_sentinel(facts: NodeFacts) -> bool:
    return any(facts.of(RedisFacts).sentinel(name).error is None for name in INSTANCES)


def _elected_primary(view: View, name: str) -> str | None:
    """Return another node's address if it is a primary and a majority of Sentinels agree. None during a failover."""
    heard = [facts.of(RedisFacts) for facts in view.heard.values()]
    views = [sentinel for redis in heard if (sentinel := redis.sentinel(name)).error is None]
    if any(sentinel.tilt for sentinel in views) or any(redis.is_failing_over(name) for redis in heard):
        return None
    for member in view.config.members:
        has_majority = 2 * sum(sentinel.address == member.address for sentinel in views) > len(view.config.members)
        peer = view.peers.get(member.name)
        if peer is not None and has_majority and peer.of(RedisFacts).instance(name).is_working_primary:
            return member.address
    return None


def _follow(arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    name, primary = arguments
    port = config.terms[INSTANCES[name]]
    deadline = Deadline(CALL_SECONDS)
    try:
        if query_instance(config, primary, port, deadline).role != "master":
            raise AgentError(f"{primary} is no longer the primary of {name}")
        with RedisClient(config.address, port, config.redis_password, deadline) as client:
            client.ask("REPLICAOF", primary, str(port))
            client.ask("CONFIG", "REWRITE")
    except (NoAnswer, RedisReplyError) as error:
        raise AgentError(f"{name}: {error}") from error
    return f"{name} now replicates from {primary}"


def _resync(arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    name, primary = arguments
    return recovery.resync_replica(name, primary, config)


def _truncate(arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    (name,) = arguments
    return recovery.truncate_log(name, config)


def _down_units(config: NodeConfig, up: UpServers) -> tuple[str, ...]:
    """Return the instances that have no role on this node, or that do not have exactly one primary."""
    missing = []
    for name in INSTANCES:
        primary, replica = f"redis_{name}_primary", f"redis_{name}_replica"
        primaries = [member.name for member in config.members if up.has(primary, member.name)]
        has_no_role = not up.has(primary, config.name) and not up.has(replica, config.name)
        if has_no_role or len(primaries) != 1:
            missing.append(f"redis-{name}")
    return tuple(missing)


def _crash_loop_repair(view: View, unit: str) -> RepairAction | None:
    """Resync a crash-looping replica, or truncate a single node's session log. Other crash loops have no repair."""
    name = unit.removeprefix("redis-")
    if name == "session" and len(view.config.members) == 1:
        return RepairAction(TRUNCATE, (name,))
    primary = _elected_primary(view, name) if name in INSTANCES else None
    return None if primary is None else RepairAction(RESYNC, (name, primary))


def _liveness_checks(config: NodeConfig, deadline: Deadline) -> Mapping[str, LivenessCheck]:
    def ping_sentinel() -> tuple[str, ...]:
        """Nothing else checks Sentinel continuously. Raise NoAnswer if it does not respond."""
        with (
            contextlib.suppress(RedisReplyError),
            RedisClient(config.address, config.terms[SENTINEL_PORT], config.redis_password, deadline) as client,
        ):
            if client.ask("PING") == "PONG":
                return ()
        return ("redis-sentinel",)

    return {"Sentinel liveness check": ping_sentinel} if "redis-sentinel" in config.units else {}


REPAIR = Repair(
    symptoms=symptoms,
    acts={FOLLOW: _follow, RESYNC: _resync, TRUNCATE: _truncate},
    pulse=_liveness_checks,
    unserved=_down_units,
    after_falls=_crash_loop_repair,
)
