# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect and repair a stopped or hung Redis instance or Sentinel, and a second primary."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.common.repair import LivenessCheck, Repair, UpServers
from trivet.node.common.symptom import OUTAGE_CHECKS, RepairAction, Symptom, View, hung, stopped
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.health.facts import NodeFacts
from trivet.node.services.redis import resync
from trivet.node.services.redis.collect import RedisClient, RedisReplyError, parse_instance
from trivet.node.services.redis.facts import RedisFacts, RedisInstance, SentinelView
from trivet.node.specs.redis import INSTANCES, SENTINEL_PORT

FOLLOW = "follow"
"""Make an instance a replica."""
RESYNC = "fresh copy"
"""Quarantine a replica's corrupt files and resync it from the primary."""
CALL_SECONDS = 3.0


def symptoms(view: View) -> Iterator[Symptom]:
    units = tuple(f"redis-{name}" for name in INSTANCES)
    yield from stopped(view, "redis", units)
    for name, unit in zip(INSTANCES, units, strict=True):
        instance = _instance(view.own, name)
        yield from hung(view, "redis", (unit,), instance.error, partial(_serves_redis, name=name))
        if primary := _primary_to_follow(view, name):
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
        errors = [_sentinel(view.own, name).error for name in INSTANCES]
        if all(errors):
            yield from hung(view, "redis", ("redis-sentinel",), errors[0], _serves_sentinel)


def _instance(facts: NodeFacts, name: str) -> RedisInstance:
    missing = RedisInstance(error=facts.of(RedisFacts).error or "no facts were collected")
    return facts.of(RedisFacts).instances.get(name, missing) if facts.of(RedisFacts).error is None else missing


def _sentinel(facts: NodeFacts, name: str) -> SentinelView:
    missing = SentinelView(error=facts.of(RedisFacts).error or "no facts were collected")
    return facts.of(RedisFacts).sentinels.get(name, missing) if facts.of(RedisFacts).error is None else missing


def _serves_redis(facts: NodeFacts, name: str) -> bool:
    instance = _instance(facts, name)
    return instance.error is None and not instance.loading


def _serves_sentinel(facts: NodeFacts) -> bool:
    return any(_sentinel(facts, name).error is None for name in INSTANCES)


def _primary_to_follow(view: View, name: str) -> str | None:
    """If the local instance is wrongly a primary, return the address of the real one."""
    own = _instance(view.own, name)
    if own.error is not None or own.role != "master" or own.loading:
        return None
    return _elected_primary(view, name)


def _elected_primary(view: View, name: str) -> str | None:
    """Return another node's address if it is a primary and a majority of Sentinels agree. None during a failover."""
    views = [sentinel for facts in view.heard.values() if (sentinel := _sentinel(facts, name)).error is None]
    failing_over = any(
        sentinel.tilt or sentinel.failover_state not in ("none", "no-failover", "") for sentinel in views
    )
    failing_over |= any("failover_in_progress" in sentinel.flags for sentinel in views)
    failing_over |= any(_instance(facts, name).failover_state != "no-failover" for facts in view.heard.values())
    if failing_over:
        return None
    for member in view.config.members:
        votes = sum(sentinel.address == member.address for sentinel in views)
        peer = view.peers.get(member.name)
        if peer is not None and votes * 2 > len(view.config.members) and _is_primary(peer, name):
            return member.address
    return None


def _is_primary(facts: NodeFacts, name: str) -> bool:
    instance = _instance(facts, name)
    return instance.error is None and instance.role == "master" and not instance.loading


def _follow(arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    name, primary = arguments
    port = config.terms[INSTANCES[name]]
    deadline = Deadline(CALL_SECONDS)
    try:
        with RedisClient(primary, port, config.redis_password, deadline) as client:
            if parse_instance(client.text("INFO")).role != "master":
                raise AgentError(f"{primary} is no longer the primary of {name}")
        with RedisClient(config.address, port, config.redis_password, deadline) as client:
            client.ask("REPLICAOF", primary, str(port))
            client.ask("CONFIG", "REWRITE")
    except (NoAnswer, RedisReplyError) as error:
        raise AgentError(f"{name}: {error}") from error
    return f"{name} now replicates from {primary}"


def _resync(arguments: Sequence[str], config: NodeConfig, _data: Mapping[str, Any]) -> str:
    name, primary = arguments
    return resync.resync_replica(name, primary, config)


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
    """Resync a crash-looping replica from its primary. Other crash loops have no automatic repair."""
    name = unit.removeprefix("redis-")
    primary = _elected_primary(view, name) if name in INSTANCES else None
    return None if primary is None else RepairAction(RESYNC, (name, primary))


def _liveness_checks(config: NodeConfig, deadline: Deadline) -> Mapping[str, LivenessCheck]:
    if "redis-sentinel" not in config.units:
        return {}
    return {"Sentinel liveness check": lambda: () if is_sentinel_responding(config, deadline) else ("redis-sentinel",)}


def is_sentinel_responding(config: NodeConfig, deadline: Deadline) -> bool:
    """Ping the local Sentinel, which nothing else checks continuously. Raise NoAnswer if it does not respond."""
    try:
        with RedisClient(config.address, config.terms[SENTINEL_PORT], config.redis_password, deadline) as client:
            return client.ask("PING") == "PONG"
    except RedisReplyError:
        return False


REPAIR = Repair(
    symptoms=symptoms,
    acts={FOLLOW: _follow, RESYNC: _resync},
    pulse=_liveness_checks,
    unserved=_down_units,
    after_falls=_crash_loop_repair,
)
