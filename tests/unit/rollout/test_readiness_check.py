# SPDX-License-Identifier: GPL-3.0-or-later
"""The readiness check waits long for busy services and briefly for broken ones, even on the drained node."""

from __future__ import annotations

from itertools import pairwise
from typing import Any

import pytest

from tests.unit.environments import NAMES, environment
from tests.unit.rollout.simulation import change_of
from trivet.changes.rollout import steps as steps_module
from trivet.changes.rollout.change import Kind
from trivet.changes.rollout.service_hooks import DRAIN_EXPIRES_SECONDS
from trivet.changes.rollout.steps import BROKEN_TIMEOUT_SECONDS, BUSY_TIMEOUT_SECONDS, NodeSteps
from trivet.errors import ChangeHalted
from trivet.node.health.findings import Finding, State
from trivet.node.status.assess import HealthReport

NODE = "node-2"
DRAINED = Finding("web", NODE, State.BUSY, "drained by us", by_drain=True)
BROKEN_THERE = Finding("web", NODE, State.BUSY, "does not answer (drained by us)", softened=True)
BUSY_THERE = Finding("database", NODE, State.BUSY, "gets a whole copy")


class Clock:
    """A fake clock that advances only on sleep."""

    def __init__(self) -> None:
        self.now = 1000.0

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds


class FakeNodes:
    """Agents that accept every command and record when the drain is renewed."""

    def __init__(self, clock: Clock) -> None:
        self.clock = clock
        self.drained_at: list[float] = []

    def agent(self, _node: object, *words: str, timeout: float = 30) -> dict[str, Any]:
        if words[0] == "drain":
            self.drained_at.append(self.clock.now)
        return {}


def gate(
    monkeypatch: pytest.MonkeyPatch,
    *findings: Finding,
    well_after: float = 10**9,
    looks: list[bool] | None = None,
) -> tuple[float, FakeNodes]:
    """Run the readiness check with these findings and return its duration.

    Args:
        looks: receives, for each health check, whether it was a full one.
    """
    clock = Clock()
    nodes = FakeNodes(clock)
    began = clock.now
    monkeypatch.setattr(steps_module, "time", clock)
    monkeypatch.setattr(steps_module, "provider_for", lambda *_args: None)

    def look(_self: object, heal_from: object = None) -> HealthReport:
        if looks is not None:
            looks.append(heal_from is None)
        left = findings if clock.now - began < well_after else ()
        return HealthReport("test", NAMES, (), (DRAINED, *left))

    monkeypatch.setattr(NodeSteps, "_health_report", look)
    described = environment()
    taken = NodeSteps(described, nodes, None, described.node(NODE), change_of(Kind.RESIZE), "us", print)  # type: ignore[arg-type]
    try:
        taken.check_readiness()
    finally:
        nodes.clock = clock
    return clock.now - began, nodes


def test_own_drain_does_not_fail_the_check(monkeypatch: pytest.MonkeyPatch) -> None:
    assert gate(monkeypatch)[0] == 0.0


@pytest.mark.parametrize(
    ("finding", "seconds"),
    [(BROKEN_THERE, BROKEN_TIMEOUT_SECONDS), (BUSY_THERE, BUSY_TIMEOUT_SECONDS)],
    ids=["broken", "busy"],
)
def test_broken_service_times_out_sooner_than_busy_one(
    finding: Finding, seconds: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    passed, _ = gate(monkeypatch, finding, well_after=seconds - 5)
    assert passed == pytest.approx(seconds - 5, abs=5)
    with pytest.raises(ChangeHalted, match=f"{seconds:.0f} s") as raised:
        gate(monkeypatch, finding)
    assert finding.reason in raised.value.message


def test_only_a_full_health_check_admits_the_node(monkeypatch: pytest.MonkeyPatch) -> None:
    looks: list[bool] = []
    gate(monkeypatch, looks=looks)
    assert looks == [True]
    looks.clear()
    gate(monkeypatch, BUSY_THERE, well_after=7.0, looks=looks)
    assert looks == [True, False, False, False, False, True]


def test_long_check_renews_the_drain(monkeypatch: pytest.MonkeyPatch) -> None:
    passed, nodes = gate(monkeypatch, BUSY_THERE, well_after=BUSY_TIMEOUT_SECONDS - 10)
    looked = [1000.0, *nodes.drained_at, 1000.0 + passed]
    assert max(later - earlier for earlier, later in pairwise(looked)) < DRAIN_EXPIRES_SECONDS / 10


def test_ignores_the_nodes_own_search_engine(monkeypatch: pytest.MonkeyPatch) -> None:
    starting = Finding("search", NODE, State.BUSY, "opensearch is activating")
    missed = Finding("search", None, State.BUSY, "the cluster should have 3 nodes")
    assert gate(monkeypatch, starting, missed)[0] == 0.0


def test_waits_for_another_nodes_search_engine(monkeypatch: pytest.MonkeyPatch) -> None:
    starting = Finding("search", "node-1", State.BUSY, "opensearch is activating")
    assert gate(monkeypatch, starting, well_after=9.0)[0] >= 9.0
