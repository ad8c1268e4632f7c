# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for the search engine."""

from __future__ import annotations

from trivet.chaos.faults.kinds import NO_FAILURE, Daemon, Faults
from trivet.node.health.facts import NodeFacts
from trivet.node.services.search.facts import SearchFacts


def serves(facts: NodeFacts) -> bool:
    search = facts.of(SearchFacts)
    return search.in_cluster and search.status != "red"


FAULTS = Faults(
    daemons=(
        Daemon("search", "the search engine", "opensearch.service elasticsearch.service", goal=NO_FAILURE, limit=300),
    ),
    serves=serves,
)
