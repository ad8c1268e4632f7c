# SPDX-License-Identifier: GPL-3.0-or-later
"""The stabilization period after a node update, and the health checks during it."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from tests.unit.environments import NAMES, environment
from tests.unit.rollout.simulation import change_of
from trivet.changes.rollout import steps as steps_module
from trivet.changes.rollout.change import Kind
from trivet.changes.rollout.steps import STABILIZATION_SECONDS, NodeSteps
from trivet.node.health.findings import Finding, State
from trivet.node.status.assess import HealthReport

BUSY = Finding("search", "node-1", State.BUSY, "is recovering shards")
BEHIND = (
    Finding("search", "node-2", State.BUSY, "opensearch is activating"),
    Finding("host", "node-2", State.BUSY, "opensearch was kept from starting with the machine", by_drain=True),
)
LOOK = 1.6


class Soaked:
    """Runs the stabilization step for the second node on a fake clock.

    Args:
        busy: whether the environment is busy at a given number of seconds after the start.
        joining: seconds that the node's search engine takes to join.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch, busy: Callable[[float], bool], joining: float = 2.0) -> None:
        self.now = 1000.0
        self.looks: list[tuple[float, bool]] = []
        self._busy = busy
        self._has_joined = False
        monkeypatch.setattr(steps_module, "time", self)
        monkeypatch.setattr(steps_module, "provider_for", lambda *_args: None)
        monkeypatch.setattr(NodeSteps, "_health_report", lambda _steps, heal_from=None: self.look(heal_from is None))
        monkeypatch.setattr(NodeSteps, "_finish_return", lambda _steps: self.join(joining))
        described = environment()
        node = described.nodes[1]
        taken = NodeSteps(described, None, None, node, change_of(Kind.RESIZE), "us", lambda _text: None)  # type: ignore[arg-type]
        taken.stabilize()

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def join(self, seconds: float) -> None:
        self.now += seconds
        self._has_joined = True

    def look(self, whole: bool) -> HealthReport:
        asked = self.now - 1000.0
        self.looks.append((asked, whole))
        self.now += LOOK
        return HealthReport("test", NAMES, (), (BUSY,) * self._busy(asked) + (() if self._has_joined else BEHIND))


def test_ends_with_a_full_check_after_the_stabilization_period(monkeypatch: pytest.MonkeyPatch) -> None:
    soaked = Soaked(monkeypatch, busy=lambda _at: False)
    assert [whole for _, whole in soaked.looks] == [False, False, True]
    assert soaked.looks[-1][0] == pytest.approx(STABILIZATION_SECONDS)
    assert soaked.now - 1000.0 == pytest.approx(STABILIZATION_SECONDS + LOOK)


def test_restarts_the_period_on_any_problem(monkeypatch: pytest.MonkeyPatch) -> None:
    soaked = Soaked(monkeypatch, busy=lambda at: 3.0 < at < 9.0)
    first_healthy = min(at for at, _ in soaked.looks if at >= 9.0)
    assert soaked.looks[-1] == (pytest.approx(first_healthy + STABILIZATION_SECONDS), True)
    assert not any(whole for _, whole in soaked.looks[:-1])


def test_final_check_can_restart_the_period(monkeypatch: pytest.MonkeyPatch) -> None:
    soaked = Soaked(monkeypatch, busy=lambda at: 5.9 < at < 7.0)
    assert [whole for _, whole in soaked.looks].count(True) == 2
    assert soaked.looks[-1][0] >= 7.0 + STABILIZATION_SECONDS


def test_search_join_time_counts_toward_the_period(monkeypatch: pytest.MonkeyPatch) -> None:
    soaked = Soaked(monkeypatch, busy=lambda _at: False, joining=20.0)
    assert soaked.looks == [(0.0, False), (pytest.approx(LOOK + 20.0), True)]


def test_search_joins_despite_problems_but_that_time_does_not_count(monkeypatch: pytest.MonkeyPatch) -> None:
    soaked = Soaked(monkeypatch, busy=lambda at: at < 1.0, joining=20.0)
    assert soaked.looks[-1][0] >= 20.0 + STABILIZATION_SECONDS
