# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's Solr."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts

STANDBY, STARTING, ACTIVE, LEAVING = "standby", "starting", "active", "leaving"


@dataclass(frozen=True, kw_only=True)
class SolrFacts(ServiceFacts):
    NAME = "solr"

    role: str = STANDBY
    failure: str = ""
    """Why the node last failed to become or stay active."""
    failed_cores: tuple[str, ...] = ()


FACTS = SolrFacts
