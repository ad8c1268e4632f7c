# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node says of its Solr."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts

STANDBY, STARTING, ACTIVE, LEAVING = "standby", "starting", "active", "leaving"


@dataclass(frozen=True, kw_only=True)
class SolrFacts(ServiceFacts):
    """What its keeper says."""

    NAME = "solr"

    role: str = STANDBY
    failure: str = ""
    """Why its last turn ended, or could not begin."""
    failed_cores: tuple[str, ...] = ()


FACTS = SolrFacts
