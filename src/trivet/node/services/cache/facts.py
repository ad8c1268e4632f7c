# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node says of its page cache."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts


@dataclass(frozen=True, kw_only=True)
class CacheFacts(ServiceFacts):
    """Varnish and its relay. ``error`` is Varnish's."""

    NAME = "cache"

    relay: ServiceFacts = ServiceFacts()  # noqa: RUF009
    current: bool = True
    """Whether it hears the purges of a majority."""
    unheard: tuple[str, ...] = ()
    """Nodes whose relay does not answer."""
    purges: int = 0
    """Since the relay began."""
    release_purges: bool = True
    """False for a release that was deployed without the cache: none of its pages is kept."""
    edges: tuple[str, ...] = ()
    """Those that follow its purges."""
    edges_away: tuple[str, ...] = ()
    """Those of the inventory that do not."""
    cdn_failure: str = ""
    """Why the CDN has not taken its last purge."""


def edges_away(said: Sequence[CacheFacts]) -> str:
    """In words, the edges that follow no node; empty without any."""
    away = {name for one in said for name in one.edges_away} - {name for one in said for name in one.edges}
    return f"no node hears from the edge {', '.join(sorted(away))}: it is off, or shows old pages" if away else ""


FACTS = CacheFacts
