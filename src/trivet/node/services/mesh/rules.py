# SPDX-License-Identifier: GPL-3.0-or-later
"""The mesh: every machine hears every other one."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, listed
from trivet.node.health.findings import Finding, State
from trivet.node.services.mesh.facts import MeshFacts
from trivet.node.specs.mesh import UNIT

SERVICE = "mesh"


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Judge the mesh of all machines. One that does not answer at all is told as such, and by nobody as unheard."""
    names = {node.address: node.name for node in cluster.expectation.machines}
    answering = {name for name, _ in cluster.machines()}
    for name, facts in cluster.machines():
        mesh = facts.of(MeshFacts)
        if silent := cluster.silent(SERVICE, name, mesh, UNIT, mesh.unit):
            yield silent
        elif cut_off := [names[at] for at in mesh.unheard if names.get(at) in answering]:
            reason = f"hears nothing from {listed(cut_off)} that is encrypted, and takes nothing else"
            yield Finding(SERVICE, name, State.BROKEN, reason, cluster.on(name, "wg show"))


RULES = Rules(findings)
