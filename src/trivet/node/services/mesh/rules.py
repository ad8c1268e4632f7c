# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for the mesh: every machine is connected to every other one."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, join_names
from trivet.node.health.findings import Finding, State
from trivet.node.services.mesh.facts import MeshFacts
from trivet.node.specs.mesh import UNIT

SERVICE = "mesh"


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Check each machine's peers. Unreachable machines are skipped, because they are reported separately."""
    names = {node.address: node.name for node in cluster.expectation.machines}
    reachable = {name for name, _ in cluster.machines()}
    for name, facts in cluster.machines():
        mesh = facts.of(MeshFacts)
        if unresponsive := cluster.unresponsive_finding(SERVICE, name, mesh, UNIT, mesh.unit):
            yield unresponsive
        elif disconnected := [names[address] for address in mesh.unheard if names.get(address) in reachable]:
            reason = f"no WireGuard handshake with {join_names(disconnected)}, and unencrypted traffic is rejected"
            yield Finding(SERVICE, name, State.BROKEN, reason, cluster.on(name, "wg show"))


RULES = Rules(findings)
