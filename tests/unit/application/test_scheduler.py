# SPDX-License-Identifier: GPL-3.0-or-later
"""Two schedulers on one shared directory, with a fake clock and fake units."""

from __future__ import annotations

import json
import time
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.application.test_instance import GIVEN
from tests.unit.project.test_cron_times import cron
from trivet.node.health.decode import decode
from trivet.node.health.facts import HostFacts, NodeFacts
from trivet.node.services.application.cron import scheduler, units
from trivet.node.services.application.cron.problems import cron_problems
from trivet.node.services.application.cron.scheduler import Scheduler
from trivet.node.services.application.cron.state import CHANGE_PAUSE, OPERATOR_PAUSE, STATUS, CronState
from trivet.node.services.application.facts import ApplicationFacts, CronStatus


class Cluster:
    def __init__(self, folder: Path) -> None:
        self.now, self.state = 30_000_000 * 60.0, CronState(folder)
        self.nodes = {name: Scheduler(name, self.state) for name in "ab"}
        self.codes: dict[str, int | None] = {"slow": None, "quick": 0}
        self.started: list[str] = []

    def minutes(self, count: int, holder: str = "a", alive: str = "ab") -> list[str]:
        """Advance the clock and return the crons that were started."""
        self.started.clear()
        for _ in range(count):
            self.now += 60
            for name in alive:
                self.nodes[name].watch()
            self.nodes[holder].start_due(int(self.now) // 60)
        return sorted(self.started)

    def problems(self) -> list[tuple[str, str]]:
        status = decode(CronStatus, json.loads((self.state.directory / STATUS).read_text()))
        facts = NodeFacts(
            node="a", host=HostFacts(clock=self.now), services={"application": ApplicationFacts(crons=status)}
        )
        return [(item.subject, item.kind) for item in cron_problems(facts)]


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Cluster:
    found = Cluster(tmp_path)
    crons = tuple(replace(cron("* * * * *"), name=name) for name in found.codes)
    monkeypatch.setattr(time, "time", lambda: found.now)
    monkeypatch.setattr(scheduler, "active_instance", lambda: replace(GIVEN, crons=crons))
    monkeypatch.setattr(units, "start", lambda _owner, item, _unit: found.started.append(item.name))
    monkeypatch.setattr(units, "exit_code", lambda unit: found.codes[unit.split("-")[2]])
    return found


def test_a_long_cron_delays_only_itself_and_is_reported(cluster: Cluster) -> None:
    assert cluster.minutes(10) == [*["quick"] * 10, "slow"] and not cluster.problems()
    assert cluster.minutes(10) == ["quick"] * 10 and cluster.problems() == [("cron slow", "overdue")]
    cluster.codes["slow"] = 0
    assert cluster.minutes(1) == ["quick", "slow"] and not cluster.problems()


def test_runs_do_not_overlap_after_the_lock_has_moved_or_the_scheduler_restarted(cluster: Cluster) -> None:
    cluster.minutes(1)
    assert cluster.minutes(2, holder="b") == ["quick"] * 2
    cluster.nodes["a"] = Scheduler("a", cluster.state)
    assert cluster.minutes(2) == ["quick"] * 2


def test_the_run_of_a_lost_node_blocks_nothing(cluster: Cluster) -> None:
    cluster.minutes(1)
    assert cluster.minutes(1, holder="b", alive="b") == ["quick", "slow"]


def test_two_nodes_that_both_have_the_lock_start_a_run_once(cluster: Cluster) -> None:
    cluster.minutes(1)
    cluster.nodes["b"].start_due(int(cluster.now) // 60)
    assert sorted(cluster.started) == ["quick", "slow"]


def test_repeated_failures_and_a_stopped_scheduler_are_reported(cluster: Cluster) -> None:
    cluster.codes |= {"slow": 0, "quick": 1}
    cluster.minutes(4)
    assert cluster.problems() == [("cron quick", "fails")]
    cluster.codes["quick"] = 0
    cluster.minutes(1)
    assert not cluster.problems()
    cluster.now += 3600
    assert cluster.problems() == [("crons", "stopped")]


def test_an_operators_pause_outlasts_that_of_a_deploy(cluster: Cluster) -> None:
    cluster.minutes(1)
    cluster.codes["slow"] = 0
    for flag in (OPERATOR_PAUSE, CHANGE_PAUSE):
        cluster.state.pauses.set(flag, "ann", 3600)
    cluster.state.pauses.clear(CHANGE_PAUSE)
    assert cluster.minutes(30) == [] and not cluster.problems()
    cluster.state.pauses.clear(OPERATOR_PAUSE)
    assert cluster.minutes(1) == ["quick", "slow"]
