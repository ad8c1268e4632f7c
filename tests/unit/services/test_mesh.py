# SPDX-License-Identifier: GPL-3.0-or-later
"""Mesh connectivity facts and their health rules."""

from __future__ import annotations

import pytest

from trivet.node.health.cluster import Cluster
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.facts import NodeFacts, Unreachable, by_name
from trivet.node.health.findings import State
from trivet.node.services.mesh.collect import disconnected_peers
from trivet.node.services.mesh.facts import MeshFacts
from trivet.node.services.mesh.rules import findings

NOW = 1_800_000_000.0
NODES = {"node-1": "192.0.2.1", "node-2": "192.0.2.2", "node-3": "192.0.2.3"}


@pytest.mark.parametrize(("handshake", "found"), [(NOW - 120, ()), (NOW - 200, ("192.0.2.2",)), (0, ("192.0.2.2",))])
def test_member_without_valid_keys_is_unreachable(handshake: float, found: tuple[str, ...]) -> None:
    own = "private\tpublic\t51820\toff\n"
    member = f"public\t(none)\t192.0.2.2:51820\t192.0.2.2/32\t{handshake:.0f}\t10\t20\t5\n"
    assert disconnected_peers(own + member, NOW) == found


def check_health(**said: MeshFacts | Unreachable) -> list[tuple[str | None, State, str]]:
    """Return the node, state and reason of each finding. Nodes that are not given are healthy."""
    facts: dict[str, NodeFacts | Unreachable] = {}
    for name in NODES:
        mesh = said.get(name.replace("-", "_"), MeshFacts(unit="active"))
        facts[name] = mesh if isinstance(mesh, Unreachable) else NodeFacts(node=name, services=by_name(mesh))
    nodes = tuple(ExpectedNode(name, address) for name, address in NODES.items())
    return [(item.node, item.state, item.reason) for item in findings(Cluster(DesiredState("test", nodes), facts))]


def test_machine_that_reaches_all_peers_is_healthy() -> None:
    assert check_health() == []


def test_machine_that_cannot_reach_a_running_member_is_partitioned() -> None:
    ((node, state, reason),) = check_health(node_1=MeshFacts(unit="active", unheard=("192.0.2.2",)))
    assert (node, state) == ("node-1", State.BROKEN) and "handshake with node-2" in reason


def test_down_member_is_not_reported_against_its_peers() -> None:
    deaf = MeshFacts(unit="active", unheard=("192.0.2.3",))
    assert check_health(node_1=deaf, node_2=deaf, node_3=Unreachable("no answer")) == []


def test_missing_interface_is_reported_with_its_unit() -> None:
    ((node, state, reason),) = check_health(node_2=MeshFacts(unit="failed", error="no such device", down=True))
    assert (node, state) == ("node-2", State.BROKEN) and "trivet-mesh" in reason
