# SPDX-License-Identifier: GPL-3.0-or-later
"""Running one scenario, and reverting its fault however the run ends."""

from __future__ import annotations

import contextlib
import re
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.chaos.fake_lab import NODES, SICK, FakeLab, break_lab, repair_lab
from trivet.chaos.events import FaultReverted, Injecting, ScenarioFinished, ScenarioStarted
from trivet.chaos.record import FaultRecord
from trivet.chaos.result import ScenarioResult
from trivet.chaos.scenario import FaultInjector, Scenario, Targets, Where
from trivet.chaos.scenario_run import Suite
from trivet.chaos.scenarios import catalogue
from trivet.chaos.table import cells
from trivet.cli.chaos import format_event
from trivet.errors import ChaosHalted, GridError, InputError, NotBroken

STOP = Scenario("stop-x", "services", "x stopped", Where.ALL, break_lab, repair_lab, lasts=20)
KILL = Scenario("kill-x", "services", "x killed", Where.ALL, break_lab, mend=repair_lab, limit=60)


@pytest.fixture
def world(tmp_path: Path) -> FakeLab:
    return FakeLab(tmp_path)


def run(world: FakeLab, *scenarios: Scenario) -> list[ScenarioResult]:
    return list(Suite("lab", world.parts, world.events.append).run(scenarios))


def test_reverts_the_fault_after_its_duration(world: FakeLab) -> None:
    (row,) = run(world, STOP)
    assert world.ground.done == ["inject", "heal"]
    assert row.struck == NODES and row.ok and not row.human_needed
    assert row.detected_after is not None and row.detected_after <= 2 and row.detected_by == "verdict"
    assert row.recovered_after is not None and row.recovered_after <= 2 and not row.alone
    assert [mark.phase for mark in world.loads[0].marks] == ["before", "during", "undone", "after"]
    assert world.loads[0].ended == [False]
    assert world.record.load() is None
    assert [type(event) for event in world.events] == [ScenarioStarted, Injecting, FaultReverted, ScenarioFinished]
    assert [event.to_dict()["event"] for event in world.events] == ["scenario", "injecting", "undone", "row"]
    assert ScenarioResult.from_dict(world.events[-1].to_dict()) == row
    assert format_event(world.events[1]) == f"  injecting the fault on {', '.join(NODES)}"


def test_fault_waits_for_the_first_order(world: FakeLab) -> None:
    world.first_order = 19
    run(world, STOP)
    assert 19 < world.loads[0].marks[1].at < 21


def test_injects_nothing_if_the_shop_accepts_no_order(world: FakeLab) -> None:
    world.first_order = 1000
    with pytest.raises(ChaosHalted, match="lab accepted no order in 300 s before stop-x"):
        run(world, STOP)
    assert world.ground.done == []
    assert world.loads[0].ended == [True]


def test_workload_without_orders_does_not_wait_for_one(world: FakeLab) -> None:
    world.first_order, world.places_orders = 1000, False
    run(world, STOP)
    assert world.loads[0].marks[1].at == 8


def test_automatic_recovery_counts_from_the_injection(world: FakeLab) -> None:
    def inject(ground: FaultInjector, aim: Targets) -> None:
        break_lab(ground, aim)
        world.after(12, broken=False)

    (row,) = run(world, Scenario("kill-x", "services", "x", Where.ALL, inject, mend=repair_lab))
    assert row.alone and 12 <= (row.recovered_after or 0) <= 14
    assert world.ground.forgotten == 1
    assert world.homecomings == [0], "before the customers come"
    assert "heal" not in world.ground.done and not row.human_needed


def test_timeout_triggers_a_manual_repair_and_records_the_problems(world: FakeLab) -> None:
    (row,) = run(world, KILL)
    assert row.human_needed and row.recovered_after is None and not row.left
    assert row.said == (SICK,)
    assert row.missed == ("not healthy within 60 s",)
    assert world.ground.done == ["inject", "heal"]


def test_records_the_problems_of_a_lab_that_is_healthy_only_briefly(world: FakeLab) -> None:
    def flap(ground: FaultInjector, aim: Targets) -> None:
        break_lab(ground, aim)
        for seconds in range(5, 60, 5):
            world.after(seconds, broken=seconds % 10 == 0)

    (row,) = run(world, replace(KILL, inject=flap))
    assert row.missed == ("not healthy within 60 s",)
    assert row.said == (SICK,)


def test_expected_manual_repair_meets_the_goal(world: FakeLab) -> None:
    (row,) = run(
        world, Scenario("split", "data", "a file", Where.ALL, break_lab, mend=repair_lab, limit=30, human=True)
    )
    assert row.human_needed and row.human_expected and row.ok


def test_ineffective_injection_misses_its_goal_and_the_suite_continues(world: FakeLab) -> None:
    def breaks_nothing(ground: FaultInjector, aim: Targets) -> None:
        raise NotBroken("the disk of a is not full")

    rows = run(
        world, Scenario("disk", "resources", "a disk full", Where.ALL, breaks_nothing, repair_lab, lasts=20), STOP
    )
    assert [row.ok for row in rows] == [False, True]
    assert cells(rows[0])[-1] == "missed: the disk of a is not full"
    # A partial injection is reverted before the next scenario starts.
    assert world.ground.done[:2] == ["heal", "inject"]


RAN_OUT = "dd: error writing: Disk quota exceeded\n"
KILLED = "Finished with result: signal\nMain processes terminated with: code=killed/status=KILL\n"


@pytest.mark.parametrize(
    ("name", "said", "broken"),
    [
        ("disk-full-reader", RAN_OUT, True),
        ("disk-full-writer", "dd: error writing: No space left on device\n", True),
        ("disk-full-writer", "200+0 records in\n200+0 records out\n", False),
        ("disk-full-reader", "dd: failed to open: Permission denied\n", False),
        ("memory-exhausted", KILLED, True),
        ("memory-exhausted", KILLED.replace("KILL", "ALRM"), True),
        ("memory-exhausted", "Finished with result: success\n", False),
        ("memory-exhausted", "Finished with result: timeout\n... code=killed/status=TERM\n", False),
        ("memory-exhausted", "Failed to start transient service unit: Unit exists\n", False),
    ],
)
def test_resource_scenarios_are_measured_only_if_the_resource_ran_out(
    name: str, said: str, broken: bool, world: FakeLab, monkeypatch: pytest.MonkeyPatch
) -> None:
    scenario = next(found for found in catalogue() if found.name == name)
    monkeypatch.setattr(world.ground, "on", lambda _node, _script, *, seconds=60.0: said)
    with contextlib.nullcontext() if broken else pytest.raises(NotBroken, match=re.escape(said.strip())):
        scenario.inject(world.ground, Targets(NODES[:1], NODES[1:]))


def test_a_disk_that_does_not_stay_full_misses_the_goal(world: FakeLab, monkeypatch: pytest.MonkeyPatch) -> None:
    scenario = next(found for found in catalogue() if found.name == "disk-full-reader")
    outputs = iter([RAN_OUT])
    monkeypatch.setattr(world.ground, "on", lambda _node, _script, *, seconds=60.0: next(outputs, "8+0 records out"))
    (row,) = run(world, replace(scenario, where=Where.ALL))
    assert not row.ok and "not full after writing 8 MiB" in cells(row)[-1]
    assert world.ground.done[-1].endswith(": None"), "the disk limit is removed"


def test_yields_the_result_before_halting(world: FakeLab) -> None:
    hopeless = Scenario("kill-x", "services", "x killed", Where.ALL, break_lab, limit=30)
    rows = Suite("lab", world.parts).run([hopeless, STOP])
    row = next(rows)
    assert row.left and row.human_needed
    with pytest.raises(ChaosHalted, match=r"not healthy after kill-x.*no answer") as halted:
        next(rows)
    assert halted.value.next_command == "trivet status lab"


def test_does_not_inject_into_an_unhealthy_lab(world: FakeLab) -> None:
    world.ground.set_broken(True)
    with pytest.raises(ChaosHalted, match="not healthy before stop-x"):
        run(world, STOP)
    assert world.ground.done == [] and world.loads == []


def test_unsupported_scenario_is_skipped_with_a_reason(world: FakeLab) -> None:
    scenario = Scenario("clock", "resources", "x", Where.ALL, break_lab, obstacle=lambda _injector: "one clock for all")
    (row,) = run(world, scenario)
    assert row.skipped == "one clock for all" and row.ok and world.ground.done == []
    assert [format_event(event) for event in world.events] == ["skipped clock: one clock for all"]


@pytest.mark.parametrize("error", [KeyboardInterrupt(), GridError("no"), RuntimeError("defect")])
def test_reverts_an_interrupted_injection(world: FakeLab, error: BaseException) -> None:
    def half(ground: FaultInjector, aim: Targets) -> None:
        break_lab(ground, aim)
        raise error

    with pytest.raises(type(error)):
        run(world, Scenario("stop-x", "services", "x", Where.ALL, half, repair_lab, lasts=20))
    assert world.ground.done == ["inject", "heal"]
    assert world.record.load() is None
    assert world.loads[0].ended == [True]


@pytest.mark.parametrize("seconds", [3, 19])
def test_ctrl_c_during_the_fault_reverts_it(world: FakeLab, seconds: float) -> None:
    def interrupt() -> None:
        raise KeyboardInterrupt

    def inject(ground: FaultInjector, aim: Targets) -> None:
        break_lab(ground, aim)
        world.clock.planned.append((world.clock.now + seconds, interrupt))

    with pytest.raises(KeyboardInterrupt):
        run(world, Scenario("stop-x", "services", "x", Where.ALL, inject, repair_lab, lasts=20))
    assert world.ground.done == ["inject", "heal"]


def test_ctrl_c_during_recovery_applies_the_manual_repair(world: FakeLab) -> None:
    def interrupt() -> None:
        raise KeyboardInterrupt

    def inject(ground: FaultInjector, aim: Targets) -> None:
        break_lab(ground, aim)
        world.clock.planned.append((world.clock.now + 10, interrupt))

    with pytest.raises(KeyboardInterrupt):
        run(world, Scenario("kill-x", "services", "x", Where.ALL, inject, mend=repair_lab))
    assert world.ground.done == ["inject", "heal"]


def test_failed_revert_keeps_the_record(world: FakeLab) -> None:
    def fails(_ground: FaultInjector, _aim: Targets) -> None:
        raise GridError("nft: no such table")

    with pytest.raises(GridError):
        run(world, Scenario("partition-1-2", "network", "x", Where.ALL, break_lab, fails, lasts=20))
    assert world.record.load() == ("partition-1-2", Targets(NODES, ()))


def test_first_reverts_the_fault_of_a_killed_run(world: FakeLab) -> None:
    world.record.save("partition-1-2", Targets(NODES[:1], NODES[1:]))
    Suite("lab", world.parts).revert_leftover_fault()
    assert world.ground.done == ["nft delete table bridge trivet_chaos_lab"]
    assert world.record.load() is None


def test_lab_lock_excludes_a_second_run(tmp_path: Path) -> None:
    with (
        FaultRecord(tmp_path).lock(),
        pytest.raises(InputError, match="trivet test chaos is already running"),
        FaultRecord(tmp_path).lock(),
    ):
        pass
