# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the holders of the gateway addresses. Pure."""

from __future__ import annotations

from trivet.node.health.facts import ClusterFacts, reachable_nodes
from trivet.node.services.gateway.facts import GatewayFacts


def gateway_holders(facts: ClusterFacts) -> dict[str, tuple[str, ...]]:
    """Return the nodes that hold each gateway address. Addresses without a holder are omitted."""
    holders: dict[str, tuple[str, ...]] = {}
    for name, node in reachable_nodes(facts).items():
        for address in node.of(GatewayFacts).held:
            holders[address] = (*holders.get(address, ()), name)
    return holders
