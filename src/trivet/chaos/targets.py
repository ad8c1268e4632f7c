# SPDX-License-Identifier: GPL-3.0-or-later
"""Select a scenario's target nodes by their roles. Pure."""

from __future__ import annotations

from collections.abc import Sequence

from trivet.chaos.scenario import Targets, Where
from trivet.errors import ChaosHalted
from trivet.node.health.facts import ClusterFacts
from trivet.node.services.database.roles import writer
from trivet.node.services.redis.roles import redis_primary


def select_targets(where: Where, nodes: Sequence[str], facts: ClusterFacts) -> Targets:
    """Select the targets from `nodes`, which are ordered by ID. Prefer the last node with the fewest roles.

    Raises:
        ChaosHalted: the holder of the required role is unknown.
    """
    if where is Where.ALL:
        return Targets(tuple(nodes), ())
    holders = {
        "writer": writer(facts),
        "cache": redis_primary(facts, "cache"),
        "session": redis_primary(facts, "session"),
    }
    victim = _select_node(where, nodes, holders)
    if victim is None:
        raise ChaosHalted(f"cannot determine which node is {where}")
    return Targets((victim,), tuple(node for node in nodes if node != victim))


def _select_node(where: Where, nodes: Sequence[str], holders: dict[str, str | None]) -> str | None:
    required_role = {Where.WRITER: "writer", Where.CACHE_PRIMARY: "cache", Where.SESSION_PRIMARY: "session"}
    if where in required_role:
        return holders[required_role[where]]
    excluded_role = {Where.READER: "writer", Where.CACHE_REPLICA: "cache", Where.SESSION_REPLICA: "session"}
    if where in excluded_role and holders[excluded_role[where]] is None:
        return None
    candidates = [node for node in nodes if where not in excluded_role or node != holders[excluded_role[where]]]
    roles = list(holders.values())
    return min(reversed(candidates), key=roles.count)
