# SPDX-License-Identifier: GPL-3.0-or-later
"""Waiting for a load balancer that is slow, misconfigured or unreachable, on a fake clock."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from typing import Any

import pytest

from tests.unit.environments import NAMES, environment
from tests.unit.rollout.simulation import change_of
from trivet.changes.rollout import balancer
from trivet.changes.rollout.balancer import BalancerMembership
from trivet.changes.rollout.change import Kind
from trivet.changes.rollout.plan import Plan, Roles, balancer_step_descriptions, order_nodes
from trivet.errors import ChangeHalted
from trivet.machines.remote import RemoteResult
from trivet.model import Balancer, Checks, Node

FIRST = environment().nodes[0]
NEVER = (math.inf, math.inf)


class World:
    """A balancer, the agents behind it, and the clock."""

    def __init__(self) -> None:
        self.environment = environment()
        self.now = 0.0
        self.used = {(name, port): (0.0, math.inf) for name in NAMES for port in ("80", "443")}
        self.arrived: Counter[tuple[str, str]] = Counter()
        self.is_reached = True
        self.says: dict[str, Any] = {"running": True, "connections": 0, "checked_seconds": 3}
        self.reloaded: list[float] = []
        self.told: list[str] = []

    def uses(self, span: tuple[float, float], name: str = FIRST.name, ports: Sequence[str] = ("80", "443")) -> None:
        self.used |= {(name, port): span for port in ports}

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds
        assert self.now < 1000

    def knock(self, _addresses: Sequence[str]) -> set[str]:
        self.sleep(balancer.TEST_CONNECTION_SECONDS)
        if not self.is_reached:
            return set()
        self.arrived.update(key for key, (since, until) in self.used.items() if since <= self.now < until)
        return {"80", "443"}

    def agent(self, node: Node, *_words: str, timeout: float) -> dict[str, Any]:
        return {**self.says, "arrived": {port: self.arrived[node.name, port] for port in ("80", "443")}}

    def run(self, node: Node, _words: Sequence[str], timeout: float) -> RemoteResult:
        self.reloaded.append(self.now)
        return RemoteResult(node.name, 0, "", "")

    @property
    def turn(self) -> BalancerMembership:
        return BalancerMembership(self, Balancer(("203.0.113.10",), ("192.0.2.5",)), self.told.append)  # type: ignore[arg-type]


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    made = World()
    monkeypatch.setattr(balancer, "time", made)
    monkeypatch.setattr(balancer, "open_test_connections", made.knock)
    return made


@pytest.mark.parametrize(("out_after", "reloaded_after"), [(5, 55), (45, 74), (80, 110)])
def test_closes_keepalive_connections_after_checks_and_quiet_period(
    world: World, out_after: int, reloaded_after: int
) -> None:
    world.uses((0, out_after))
    world.turn.leave(FIRST)
    assert world.reloaded == [pytest.approx(reloaded_after + 1, abs=1)]


def test_halts_if_balancer_ignores_the_health_page(world: World) -> None:
    with pytest.raises(ChangeHalted, match="still sends connections to node-1") as halted:
        world.turn.leave(FIRST)
    assert "/health on port 10081" in str(halted.value.next_command) and world.reloaded == []


def test_halts_if_connections_stay_open(world: World) -> None:
    world.uses(NEVER)
    world.says["connections"] = 2
    with pytest.raises(ChangeHalted, match="2 connections from the balancer did not close within 50 s"):
        world.turn.leave(FIRST)


def test_skips_a_node_without_haproxy(world: World) -> None:
    world.says["running"] = False
    world.turn.leave(FIRST)
    assert (world.now, world.reloaded) == (0, [])


@pytest.mark.parametrize(("back_after", "waited"), [(1, 57), (90, 93)])
def test_node_is_back_after_checks_and_a_connection_on_each_port(world: World, back_after: int, waited: int) -> None:
    world.uses((back_after, math.inf), ports=["443"])
    world.turn.wait_back(FIRST)
    assert world.now == pytest.approx(waited, abs=2)


def test_refuses_to_drain_while_another_node_is_out_of_the_balancer(world: World) -> None:
    world.turn.check_others(FIRST)
    assert world.now == balancer.POLL_SECONDS
    world.uses(NEVER, "node-3", ["443"])
    with pytest.raises(ChangeHalted, match="sent node-3 no connection on port 443 for 55 s"):
        world.turn.check_others(FIRST)


def test_relies_on_health_checks_if_balancer_is_unreachable_and_idle(world: World) -> None:
    world.is_reached = False
    world.turn.wait_back(FIRST)
    assert "unreachable from the controller" in world.told[-1]
    world.says["checked_seconds"] = None
    with pytest.raises(ChangeHalted, match="no connection on port 80 and 443"):
        world.turn.wait_back(FIRST)


def test_plan_describes_the_waits_instead_of_an_address() -> None:
    nodes = order_nodes({"node-1": Roles(balanced=True)})
    told = Plan(
        "test", change_of(Kind.RESTART), nodes, words=balancer_step_descriptions(Balancer((), (), Checks(5, 2, 4)))
    ).to_dict()
    steps = {step["step"]: step["what"] for step in told["steps"]}
    assert "14 s" in steps["gateway"] and "10 s" in steps["gateway"] and "14 s" in steps["undrain"]
    assert "address" not in str(told)
