# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's search engine."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import Flag, ServiceFacts


@dataclass(frozen=True, kw_only=True)
class SearchFacts(ServiceFacts):
    NAME = "search"

    unit: str = "unknown"
    status: str = ""
    """green, yellow or red; empty until the node has joined a cluster."""
    cluster_uuid: str = ""
    node_name: str = ""
    version: str = ""
    nodes: int = 0
    initializing_shards: int = 0
    relocating_shards: int = 0
    unassigned_shards: int = 0
    delayed_shards: int = 0
    pending_tasks: int = 0
    full_nodes: tuple[str, ...] = ()
    """Nodes that reject an unassigned shard because their disk usage is above a watermark."""
    older_nodes: tuple[str, ...] = ()
    """Nodes that reject an unassigned shard only because they have not been upgraded yet."""
    single_copies: tuple[str, ...] = ()
    """Indices configured without replicas, excluding system indices."""
    allocation: str = "all"
    """``cluster.routing.allocation.enable``: all, primaries, new_primaries, none."""
    allocation_flag: Flag | None = None
    """The owner of the allocation limit; None if there is no limit or no recorded owner."""

    @property
    def in_cluster(self) -> bool:
        return self.error is None and bool(self.status) and self.cluster_uuid not in ("", "_na_")


FACTS = SearchFacts
