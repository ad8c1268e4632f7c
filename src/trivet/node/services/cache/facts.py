# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts that a node reports about its page cache."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts


@dataclass(frozen=True, kw_only=True)
class CacheFacts(ServiceFacts):
    """The state of Varnish and its relay. ``error`` refers to Varnish."""

    NAME = "cache"

    relay: ServiceFacts = ServiceFacts()  # noqa: RUF009
    current: bool = True
    """Whether the relay receives purges from a majority of the nodes."""
    unheard: tuple[str, ...] = ()
    """Nodes whose relay is not responding."""
    purges: int = 0
    """Number of purges since the relay started."""
    release_purges: bool = True
    """False if the release was deployed without the cache. Its pages are then not cached."""
    edges: tuple[str, ...] = ()
    """Edges that follow this node's purges."""
    edges_away: tuple[str, ...] = ()
    """Edges in the inventory that do not."""
    cdn_failure: str = ""
    """Why the last CDN purge failed."""


def describe_missing_edges(nodes: Sequence[CacheFacts]) -> str:
    """Return a message about the edges that follow no node, or an empty string."""
    missing = {name for facts in nodes for name in facts.edges_away} - {name for facts in nodes for name in facts.edges}
    return (
        f"edge {', '.join(sorted(missing))} is not polling any node: it is down or serving stale pages"
        if missing
        else ""
    )


FACTS = CacheFacts
