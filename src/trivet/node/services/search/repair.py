# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect and repair a stopped or hung search engine, and shards that stay unassigned."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.common.repair import Repair, UpServers
from trivet.node.common.symptom import TRANSIENT_CHECKS, RepairAction, Symptom, View, hung, stopped
from trivet.node.health.config import NodeConfig
from trivet.node.services.search import command
from trivet.node.services.search.facts import SearchFacts
from trivet.node.specs.search import ENGINE

ALLOW_ALLOCATION = "allow allocation"
RETRY_ALLOCATION = "retry allocation"


def symptoms(view: View) -> Iterator[Symptom]:
    engine = view.config.terms[ENGINE]
    search = view.own.of(SearchFacts)
    yield from stopped(view, "search", (engine,))
    yield from hung(view, "search", (engine,), search.error, lambda facts: facts.of(SearchFacts).error is None)
    if search.error is not None or any(facts.drained("search") for facts in view.heard.values()):
        return
    if search.allocation != "all":
        # ``flags expire`` removes a limit that has an owner.
        if search.allocation_flag is None or search.allocation_flag.expires is None:
            yield Symptom(
                service="search",
                subject="allocation",
                problem="limited",
                reason=f"shard allocation is limited to {search.allocation} with no recorded owner",
                looks=TRANSIENT_CHECKS,
                remedy=RepairAction(ALLOW_ALLOCATION),
                cluster_wide=True,
            )
    elif _has_stuck_shards(search, len(view.config.members)):
        yield Symptom(
            service="search",
            subject="shards",
            problem="unassigned",
            reason=f"unassigned shards although all nodes are present: {search.unassigned_shards}",
            looks=TRANSIENT_CHECKS,
            remedy=RepairAction(RETRY_ALLOCATION),
            cluster_wide=True,
        )


def _has_stuck_shards(search: SearchFacts, members: int) -> bool:
    """Return whether the cluster has stopped trying to assign shards (``index.allocation.max_retries``)."""
    moving = search.initializing_shards or search.relocating_shards or search.delayed_shards or search.pending_tasks
    return bool(search.unassigned_shards and search.nodes == members and not moving)


def _allow_allocation(_arguments: Sequence[str], _config: NodeConfig, data: Mapping[str, Any]) -> str:
    setting, flag = command.allocation(data)
    if setting == "all":
        return "shard allocation was already enabled"
    if flag is not None and flag.expires is not None:
        raise AgentError(f"{flag.owner} has limited shard allocation in the meantime")
    command.allow_all(data)
    return f"changed shard allocation from {setting} to all"


def _retry_allocation(_arguments: Sequence[str], _config: NodeConfig, data: Mapping[str, Any]) -> str:
    command.request(data, "POST", "/_cluster/reroute?retry_failed=true&metric=none")
    return "retrying failed shard allocations"


def _down_backends(config: NodeConfig, up: UpServers) -> tuple[str, ...]:
    return up.misses(config.name, "search")


REPAIR = Repair(
    symptoms=symptoms,
    acts={ALLOW_ALLOCATION: _allow_allocation, RETRY_ALLOCATION: _retry_allocation},
    unserved=_down_backends,
)
