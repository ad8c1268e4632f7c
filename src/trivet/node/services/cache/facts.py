# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node says of its page cache."""

from __future__ import annotations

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


FACTS = CacheFacts
