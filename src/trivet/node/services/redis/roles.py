# SPDX-License-Identifier: GPL-3.0-or-later
"""Determine the primary of a Redis instance. Pure."""

from __future__ import annotations

from trivet.node.health.facts import ClusterFacts, reachable_nodes
from trivet.node.services.redis.facts import RedisFacts

SWITCHOVER_ORDER = ("session", "cache")


def redis_primaries(facts: ClusterFacts, instance: str) -> tuple[str, ...]:
    return tuple(
        name
        for name, node in reachable_nodes(facts).items()
        if (redis := node.of(RedisFacts).instances.get(instance)) is not None
        and redis.error is None
        and redis.role == "master"
    )


def redis_primary(facts: ClusterFacts, instance: str) -> str | None:
    """Return the instance's only primary, or None if there is not exactly one or a Sentinel disagrees."""
    primaries = redis_primaries(facts, instance)
    if len(primaries) != 1:
        return None
    node = reachable_nodes(facts)[primaries[0]]
    sentinel_primaries = {
        view.address
        for other in reachable_nodes(facts).values()
        if (view := other.of(RedisFacts).sentinels.get(instance)) is not None and view.error is None
    }
    return primaries[0] if sentinel_primaries <= {node.address} else None
