# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollouts against a simulated cluster: order, health checks, failure handling and the journal."""

from __future__ import annotations

import dataclasses
import itertools
import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from tests.unit.environments import NAMES, environment
from tests.unit.rollout.simulation import Handle, Killed, World, change_of
from trivet.changes.rollout import engine
from trivet.changes.rollout import rotations as rotations_module
from trivet.changes.rollout.change import Change, Kind, Step
from trivet.changes.rollout.cluster import Cluster
from trivet.changes.rollout.engine import Planner
from trivet.changes.rollout.rotations import Rotations
from trivet.changes.run.events import Replanned, Reported, RunStarted, StepEnded, StepStarted
from trivet.changes.run.report import ReportWriter
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeHalted, ChangeStopped, InputError, LeaseHeld, RemoteError, TrivetError
from trivet.model import Node

RESIZE = change_of(Kind.RESIZE)
BEFORE_TOUCHING = [Step.HAND_OVER, Step.DRAIN, Step.GATEWAY]
AFTER_TOUCHING = [Step.STOP, Step.RESIZE, Step.START, Step.GATE]


@pytest.fixture(autouse=True)
def quick(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setattr(engine, "SETTLE_SECONDS", -1.0)
    monkeypatch.setattr(engine, "POLL_SECONDS", 0.0)
    # Give each run its own pid, as in production, so that journal names are unique.
    numbers = itertools.count()
    monkeypatch.setattr(rotations_module, "run_owner", lambda: f"operator@laptop:{next(numbers)}")


def rotations(world: World, events: list[Any] | None = None, handle: Handle | None = None, **given: Any) -> Rotations:
    listener = (events if events is not None else []).append
    return Rotations(environment(), listener, connect=handle or Handle(world), **given)


def reported(verbs: Rotations, events: list[Any]) -> None:
    with ReportWriter(environment().label, events.append) as writer:
        verbs.bound(writer, StopRequest()).apply(RESIZE)


def journal(world: World, node: str = NAMES[0]) -> list[dict[str, Any]]:
    copies = world.machines[node].journals
    return copies[max(copies)] if copies else []


def all_steps(*names: str, change: Change = RESIZE) -> list[tuple[str, str]]:
    return [(name, step.value) for name in names for step in change.steps]


def test_updates_one_node_at_a_time_with_the_writer_last() -> None:
    world, events = World(), []
    report = rotations(world, events).apply(RESIZE)
    assert world.steps == all_steps("node-2", "node-3", "node-1")
    assert [(time.node, time.step) for time in report.times] == world.steps
    assert world.least_serving == 2
    assert (world.recorded, world.lease) == ("12", None)
    kinds = ["plan", "snapshot", *["begin", "end"] * 27, "snapshot", "done"]
    for name in NAMES:
        assert [line["kind"] for line in journal(world, name)] == kinds
        assert [line["seq"] for line in journal(world, name)] == list(range(1, len(kinds) + 1))
    assert report.lines == journal(world)
    assert [type(event) for event in events] == [RunStarted, *[StepStarted, StepEnded] * 27]


def test_reconciles_earlier_journals_first() -> None:
    world = World()
    rotations(world).apply(RESIZE)
    whole = journal(world)
    world.machines["node-2"].journals.clear()
    del journal(world, "node-3")[-1]
    rotations(world).apply(change_of(Kind.RESTART))
    for name in NAMES:
        earlier, own = sorted(world.machines[name].journals.items())
        assert earlier[1] == whole
        assert own[1] == journal(world)


@pytest.mark.parametrize("failing", [None, Step.START])
def test_every_change_writes_a_report(failing: Step | None) -> None:
    world, events = World(), []
    if failing:
        world.fails["node-3", failing] = ChangeHalted("in vain")
        with pytest.raises(ChangeHalted):
            reported(rotations(world), events)
    else:
        reported(rotations(world), events)
    told = next(event for event in events if isinstance(event, Reported))
    shown = json.loads(Path(told.json).read_text())
    assert shown["change"]["outcome"] == ("halted" if failing else "done")
    assert shown["ok"] is (failing is None)
    assert "<html" in Path(told.html).read_text()


def test_local_journal_matches_the_nodes() -> None:
    world = World()
    report = rotations(world).apply(RESIZE)
    assert [json.loads(line) for line in report.journal.read_text().splitlines()] == journal(world)


@pytest.mark.parametrize("kind", list(Kind))
def test_every_kind_uses_the_same_engine(kind: Kind) -> None:
    world, change = World(), change_of(kind)
    rotations(world).apply(change)
    assert sorted(world.steps) == sorted(all_steps(*change.nodes, change=change))
    assert world.least_serving == 2
    assert rotations(world).history()[0]["state"] == "done"


@pytest.mark.parametrize("step", BEFORE_TOUCHING)
def test_a_failure_before_the_node_is_touched_undoes_its_drain(step: Step) -> None:
    world = World(fails={("node-3", step): RemoteError("node-3: no answer", "trivet status test")})
    with pytest.raises(ChangeHalted) as raised:
        rotations(world).apply(RESIZE)
    assert "node-3: no answer (the drain was undone, nothing was changed" in raised.value.message
    assert raised.value.next_command == "trivet status test; then trivet rollout resume test, or rollback"
    assert world.machines["node-3"].serves
    assert [line["kind"] for line in journal(world)][-4:] == ["begin", "failed", "drain undone", "halted"]
    assert (world.recorded, world.lease) == ("6", None)


@pytest.mark.parametrize("step", AFTER_TOUCHING)
def test_a_failure_after_the_node_was_touched_leaves_it_drained(step: Step) -> None:
    world = World(fails={("node-2", step): ChangeHalted("waited in vain")})
    with pytest.raises(ChangeHalted, match=r"waited in vain.*the node stays drained"):
        rotations(world).apply(RESIZE)
    assert {entry[0] for entry in world.steps} == {"node-2"}, "no second node is touched"
    assert world.machines["node-2"].drained
    assert [line["kind"] for line in journal(world)][-4:] == ["begin", "failed", "left drained", "halted"]
    assert rotations(world).status()["state"] == "halted"


@pytest.mark.parametrize("kind", list(Kind))
def test_halt_suggests_a_command_that_is_accepted(kind: Kind) -> None:
    world = World(fails={(name, Step.SOAK): ChangeHalted("waited in vain") for name in NAMES})
    with pytest.raises(ChangeHalted) as raised:
        rotations(world).apply(change_of(kind))
    world.fails.clear()
    getattr(rotations(world), raised.value.next_command.split()[-1])()
    assert rotations(world).history()[-1]["state"] in ("aborted", "rolled back", "done")


@pytest.mark.parametrize("step", list(RESIZE.steps))
@pytest.mark.parametrize("verb", ["resume", "rollback", "abort"])
def test_every_failed_step_can_be_resumed_rolled_back_or_aborted(step: Step, verb: str) -> None:
    world = World(fails={("node-3", step): RemoteError("no answer")})
    with pytest.raises(ChangeHalted):
        rotations(world).apply(RESIZE)
    getattr(rotations(world), verb)()
    sizes = [machine.size for machine in world.machines.values()]
    expected = {
        "resume": ["12", "12", "12"],
        "rollback": ["6", "6", "6"],
        "abort": ["6", "12", "12" if step in (Step.START, Step.GATE, Step.UNDRAIN, Step.SOAK) else "6"],
    }
    assert sizes == expected[verb]
    assert all(machine.serves and machine.configured_for == machine.size for machine in world.machines.values())
    assert world.allocation == "all"
    assert world.homes == {name: name for name in NAMES}
    assert world.least_serving == 2
    states = [item["state"] for item in rotations(world).history()]
    assert states == {"resume": ["done"], "rollback": ["done", "rolled back"], "abort": ["aborted"]}[verb]
    assert world.recorded == {"resume": "12", "rollback": "6", "abort": "6"}[verb]


@pytest.mark.parametrize(
    ("kind", "error", "expected"),
    [
        (Kind.RESIZE, ChangeHalted("slow", "uptime"), "uptime; then trivet rollout resume test, or rollback"),
        (Kind.PATCH, RemoteError("slow", "uptime"), "uptime; then trivet rollout resume test, or abort"),
        (Kind.PATCH, RemoteError("slow"), "trivet rollout status test; then trivet rollout resume test, or abort"),
        (Kind.RESIZE, ChangeHalted("slow", "trivet rollout abort test"), "trivet rollout abort test"),
        (Kind.RESIZE, LeaseHeld("locked", "wait"), "wait"),
    ],
)
def test_a_halt_says_how_to_continue(kind: Kind, error: TrivetError, expected: str) -> None:
    with pytest.raises((ChangeHalted, LeaseHeld)) as raised:
        rotations(World(fails={("node-2", Step.START): error})).apply(change_of(kind))
    assert raised.value.next_command == expected


def test_unfinished_change_blocks_a_second_one() -> None:
    world = World(fails={("node-2", Step.DRAIN): RemoteError("no answer")})
    with pytest.raises(ChangeHalted):
        rotations(world).apply(RESIZE)
    before = list(world.acts)
    with pytest.raises(InputError, match=r"resize to size 12 by .* is unfinished") as raised:
        rotations(world).apply(change_of(Kind.PATCH))
    assert raised.value.next_command is not None
    assert "trivet rollout status test" in raised.value.next_command
    assert world.acts == before


@pytest.mark.parametrize("kind", [Kind.RESTART, Kind.PATCH, Kind.UPGRADE, Kind.REPLACE])
def test_refuses_to_roll_back_an_irreversible_change(kind: Kind) -> None:
    world = World(fails={("node-1", Step.START): RemoteError("no answer")})
    with pytest.raises(ChangeHalted):
        rotations(world).apply(change_of(kind))
    with pytest.raises(InputError, match=f"cannot roll back the {change_of(kind).purpose}: "):
        rotations(world).rollback()
    rotations(world).resume()
    assert all(machine.serves for machine in world.machines.values())


@pytest.mark.parametrize("verb", ["resume", "abort", "rollback", "request_stop"])
def test_actions_require_an_interrupted_change(verb: str) -> None:
    world = World()
    rotations(world).apply(change_of(Kind.RESTART))
    with pytest.raises(InputError, match="no interrupted change"):
        getattr(rotations(world), verb)()


def test_does_not_stop_a_node_while_another_is_out_of_service() -> None:
    def lose(world: World) -> None:
        world.machines["node-1"].powered = False

    world = World(writer="node-3", then={("node-2", Step.GATEWAY): lose})
    with pytest.raises(ChangeHalted, match="cannot continue with node-2 while another node is out of service: node-1"):
        rotations(world).apply(Change(Kind.RESIZE, ("node-2",), size="12", size_before="6"))
    assert world.machines["node-2"].serves
    assert ("node-2", Step.STOP.value) not in world.steps


def test_does_not_stop_a_node_while_another_search_engine_is_down() -> None:
    world = World(writer="node-3", then={("node-2", Step.GATEWAY): lambda world: world.without_search.add("node-1")})
    with pytest.raises(ChangeHalted, match="node-1: its search engine has not joined the cluster"):
        rotations(world).apply(Change(Kind.RESTART, ("node-2",)))
    assert world.machines["node-2"].serves
    assert ("node-2", Step.STOP.value) not in world.steps


def test_does_not_delete_a_machine_while_another_node_is_out_of_service() -> None:
    def lose(world: World) -> None:
        world.machines["node-1"].powered = False

    world = World(writer="node-3", then={("node-2", Step.STOP): lose})
    with pytest.raises(ChangeHalted, match="cannot continue with node-2 while another node is out of service: node-1"):
        rotations(world).apply(Change(Kind.REPLACE, ("node-2",)))
    assert ("node-2", Step.REPLACE.value) not in world.steps


def test_refuses_replacement_if_provider_cannot_keep_the_address() -> None:
    aws = dataclasses.replace(environment(), variables={"trivet_provider": "aws"})
    with pytest.raises(InputError, match="a different address"):
        engine.check_input(cast("Cluster", SimpleNamespace(environment=aws)), Change(Kind.REPLACE, ("node-2",)))


def test_next_node_requires_a_fresh_health_check() -> None:
    world = World(then={("node-2", Step.SOAK): lambda world: setattr(world.machines["node-3"], "broken", True)})
    with pytest.raises(ChangeHalted, match="no longer healthy: node-3: web: does not answer") as raised:
        rotations(world).apply(RESIZE)
    assert raised.value.next_command == "trivet status test; then trivet rollout resume test, or rollback"
    assert world.steps == all_steps("node-2")
    assert world.recorded == "6"
    world.machines["node-3"].broken = False
    rotations(world).resume()
    assert world.steps == all_steps("node-2", "node-3", "node-1"), "finished nodes are not updated again"


def test_replans_and_reports_when_roles_have_moved() -> None:
    events: list[Any] = []
    world = World(then={("node-2", Step.SOAK): lambda world: setattr(world, "writer", "node-3")})
    rotations(world, events).apply(RESIZE)
    assert list(dict.fromkeys(name for name, _ in world.steps)) == ["node-2", "node-1", "node-3"]
    told = [event.reason for event in events if isinstance(event, Replanned)]
    assert told == ["updating node-1 before node-3, which now holds the database writer"]
    assert [line["reason"] for line in journal(world) if line["kind"] == "replanned"] == told


def test_reports_differences_from_the_confirmed_plan_first() -> None:
    world, events = World(), []
    shown = rotations(world).plan(RESIZE)
    world.writer = "node-2"
    rotations(world, events).apply(RESIZE, shown)
    first = [event for event in events if isinstance(event, Replanned)]
    assert first[0].reason == "the order is now node-1, node-3, node-2 instead of node-2, node-3, node-1"
    assert events.index(first[0]) < next(n for n, event in enumerate(events) if isinstance(event, StepStarted))


@pytest.mark.parametrize("shown", [True, False])
def test_a_command_opens_the_cluster_once_plans_once_and_checks_under_the_lease(
    shown: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    world, opened, planned = World(), [], []
    handle = Handle(world)
    plan = Planner.plan

    def connect(described: Any) -> Handle:
        opened.append(described.name)
        return handle(described)

    def counted(self: Any, change: Change, recent: bool = False) -> Any:
        planned.append(world.lease is not None)
        return plan(self, change, recent)

    monkeypatch.setattr(Planner, "plan", counted)
    with Rotations(environment(), connect=connect) as verbs:
        agreed = verbs.plan(RESIZE) if shown else None
        verbs.bound(lambda event: None, StopRequest()).apply(RESIZE, agreed)
    assert opened == ["test"]
    assert planned == [False, True]


def test_stop_request_takes_effect_before_a_node_is_touched() -> None:
    stop = StopRequest()
    world = World(then={("node-2", Step.DRAIN): lambda world: setattr(stop, "by", "SIGINT")})
    with pytest.raises(ChangeStopped, match=r"stopped by SIGINT \(the drain was undone") as raised:
        rotations(world, stop=stop).apply(RESIZE)
    assert raised.value.next_command == "trivet rollout resume test"
    assert all(machine.serves for machine in world.machines.values())
    rotations(world).resume()
    assert {machine.size for machine in world.machines.values()} == {"12"}


def test_a_touched_node_is_finished_before_the_run_stops() -> None:
    stop = StopRequest()
    world = World(then={("node-2", Step.STOP): lambda world: setattr(stop, "by", "SIGTERM")})
    with pytest.raises(ChangeStopped, match="stopped by SIGTERM"):
        rotations(world, stop=stop).apply(RESIZE)
    assert world.steps == all_steps("node-2")
    assert all(machine.serves for machine in world.machines.values())


def test_second_stop_request_stops_after_the_current_step() -> None:
    stop = StopRequest()

    def twice(world: World) -> None:
        stop.by, stop.at_once = "SIGINT", True

    world = World(then={("node-2", Step.STOP): twice})
    with pytest.raises(ChangeStopped, match="the node stays drained"):
        rotations(world, stop=stop).apply(RESIZE)
    assert world.steps[-1] == ("node-2", Step.STOP.value)
    rotations(world).abort()
    assert all(machine.serves for machine in world.machines.values())


def test_another_operator_can_stop_a_run_through_the_journal() -> None:
    world = World(then={("node-2", Step.HAND_OVER): lambda world: rotations(world).request_stop() and None})
    with pytest.raises(ChangeStopped, match="stopped by "):
        rotations(world).apply(RESIZE)
    assert all(machine.serves for machine in world.machines.values())
    rotations(world).resume()
    assert {machine.size for machine in world.machines.values()} == {"12"}


def test_takes_nothing_out_of_service_without_a_journal_majority() -> None:
    def lose(world: World) -> None:
        for name in ("node-1", "node-3"):
            world.machines[name].powered = False

    world = World(then={("node-2", Step.HAND_OVER): lose})
    with pytest.raises(ChangeHalted):
        rotations(world).apply(RESIZE)
    assert ("node-2", Step.STOP.value) not in world.steps


def test_node_returns_even_if_the_others_are_lost() -> None:
    def lose(world: World) -> None:
        for name in ("node-1", "node-3"):
            world.machines[name].powered = False

    world = World(then={("node-2", Step.RESIZE): lose})
    with pytest.raises(ChangeHalted, match="does not stay healthy"):
        rotations(world).apply(RESIZE)
    assert world.machines["node-2"].serves


def test_live_run_blocks_others() -> None:
    world = World(lease=("somebody@else:7", "a backup"), lease_alive=True)
    for verb in (lambda: rotations(world).apply(RESIZE),):
        with pytest.raises(LeaseHeld, match="somebody@else:7 for a backup"):
            verb()
    assert world.steps == []


def test_does_not_undo_the_drain_after_losing_the_lease() -> None:
    """The new lease holder may be stopping the same node."""

    def fail_and_lose(_world: World) -> None:
        handle.lose_lease()
        raise RemoteError("no answer")

    world = World(then={("node-2", Step.DRAIN): fail_and_lose})
    handle = Handle(world)
    with pytest.raises(ChangeHalted, match="the drain could not be undone"):
        rotations(world, handle=handle).apply(RESIZE)
    assert world.machines["node-2"].drained


def test_lost_lease_stops_before_the_next_step_and_writes_only_locally() -> None:
    world = World()
    handle = Handle(world)
    world.then["node-2", Step.DRAIN] = lambda world: handle.lose_lease()
    with pytest.raises(LeaseHeld):
        rotations(world, handle=handle).apply(RESIZE)
    assert ("node-2", Step.GATEWAY.value) not in world.steps
    assert journal(world)[-1] == {**journal(world)[-1], "kind": "end", "step": "drain"}


@pytest.mark.parametrize(
    ("world", "words"),
    [
        (World(machines={**World().machines, "node-2": World().machines["node-2"].__class__(broken=True)}), "healthy"),
        (World(strangers=("trivet_environment is 'new' in the inventory and 'test' on node-1",)), "trivet_environment"),
        (World(session_mib=4000), "MiB for sessions"),
        (
            World(kept={"node-1": ("shop from node-2: in a transaction",)}),
            "would disconnect shop from node-2: in a trans",
        ),
    ],
)
def test_a_refused_change_touches_nothing(world: World, words: str) -> None:
    plan = rotations(world).plan(RESIZE)
    assert words in plan.refusals[0].reason
    with pytest.raises(InputError, match=words):
        rotations(world).apply(RESIZE)
    assert world.acts == []


@pytest.mark.parametrize(
    ("change", "count", "words"),
    [
        (Change(Kind.RESIZE, NAMES, size="13"), 3, "unknown size '13'"),
        (RESIZE, 1, "a rollout needs three"),
        (Change(Kind.RESTART, ("node-9",)), 3, "no node 'node-9'"),
        (Change(Kind.PATCH, ("node-1", "node-1")), 3, "node-1 is listed twice"),
        (Change(Kind.PATCH, ("web-1",)), 3, "web-1 is a web node"),
    ],
)
def test_rejects_bad_input_before_contacting_nodes(change: Change, count: int, words: str) -> None:
    world = World()
    described = dataclasses.replace(environment(count), web_nodes=(Node("web-1", 11, "192.0.2.41"),))
    with pytest.raises(InputError, match=words):
        Rotations(described, connect=Handle(world)).apply(change)
    assert world.acts == []


def test_stop_request_before_the_start_leaves_no_journal() -> None:
    world = World()
    with pytest.raises(ChangeStopped, match="before anything was changed"):
        rotations(world, stop=StopRequest(by="SIGINT")).apply(RESIZE)
    assert (world.acts, rotations(world).history()) == ([], [])


def test_aborting_a_rollback_also_ends_the_original_change() -> None:
    world = World(fails={("node-3", Step.START): RemoteError("no answer")})
    with pytest.raises(ChangeHalted):
        rotations(world).apply(RESIZE)
    world.fails[("node-3", Step.START)] = RemoteError("no answer")
    with pytest.raises(ChangeHalted):
        rotations(world).rollback()
    rotations(world).abort()
    assert [item["state"] for item in rotations(world).history()] == ["aborted", "aborted"]


def test_rollback_restores_the_actual_size_not_the_inventorys() -> None:
    world = World()
    rotations(world).apply(RESIZE)
    # The inventory still says 6: with some providers the operator must update it.
    larger = Change(Kind.RESIZE, NAMES, size="24", size_before="6")
    assert "trivet_size 6: a rollback would restore size 12" in rotations(world).plan(larger).warnings[0]
    world.fails[("node-3", Step.START)] = RemoteError("no answer")
    with pytest.raises(ChangeHalted):
        rotations(world).apply(larger)
    rotations(world).rollback()
    assert {machine.size for machine in world.machines.values()} == {"12"}


def test_no_warning_when_machines_match_the_inventory() -> None:
    assert rotations(World()).plan(RESIZE).warnings == ()


def test_a_machine_that_the_provider_does_not_know_is_refused() -> None:
    world = World(refused_checks="node-2 is not an instance of lab x")
    with pytest.raises(RemoteError, match=r"not an instance .*\(size 12\)"):
        rotations(world).apply(RESIZE)
    assert world.acts == []


def test_does_not_touch_a_node_whose_machine_cannot_be_recreated() -> None:
    world = World(refused_new="quota exceeded")
    with pytest.raises(RemoteError, match="quota exceeded"):
        rotations(world).apply(change_of(Kind.REPLACE))
    assert world.acts == []
    rotations(world).apply(change_of(Kind.RESTART))


@pytest.mark.parametrize("kind", [Kind.PATCH, Kind.UPGRADE, Kind.REPLACE])
def test_reports_an_unreachable_repository_before_draining(kind: Kind) -> None:
    world = World(refused_packages="node-2: a package repository does not answer")
    for verb in (rotations(world).plan, rotations(world).apply):
        with pytest.raises(RemoteError, match="repository does not answer"):
            verb(change_of(kind))
    assert world.acts == []
    rotations(world).apply(change_of(Kind.RESTART))


def test_journal_records_an_operator_interrupt(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World()

    def pressed(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(engine.Engine, "update_node", pressed)
    with pytest.raises(KeyboardInterrupt):
        rotations(world).apply(RESIZE)
    assert journal(world)[-1]["error"] == "interrupted by the operator"


def test_plan_estimates_durations_from_the_last_change() -> None:
    world = World()
    assert rotations(world).plan(RESIZE).seconds is None
    rotations(world).apply(RESIZE)
    world.recorded = "12"
    plan = rotations(world).plan(change_of(Kind.RESIZE))
    assert plan.seconds is not None
    assert set(plan.expected) == {step.value for step in RESIZE.steps}
    assert rotations(world).plan(change_of(Kind.PATCH)).seconds is None


def test_distinguishes_a_killed_run_from_a_live_one() -> None:
    world = World()
    with pytest.raises(Killed):
        rotations(world, handle=Handle(world, kill_at=40)).apply(RESIZE)
    status = rotations(world).status()
    assert status["state"] == "running"
    assert (status["current"], status["remaining"]) == ("node-2", list(NAMES))
    assert not world.lease_alive


def scaling_journal(world: World, *, kind: str = "scale-out", over: bool = False) -> None:
    """Leave the journal of a scaling change on the nodes, with its first step started."""
    change = {
        "kind": kind,
        "nodes": ["shop-web-1", "shop-web-2"],
        "summary": f"{kind} of shop-web-1, shop-web-2",
        "command": f"trivet {kind} test --web 2",
    }
    joined = {"node": "shop-web-1, shop-web-2", "nodes": change["nodes"], "step": "create"}
    lines: list[dict[str, Any]] = [
        {"seq": 1, "at": 1.0, "kind": "plan", "owner": "operator@laptop:0", "plan": {"change": change}},
        {"seq": 2, "at": 2.0, "kind": "begin", **joined},
    ]
    lines.append({"seq": 3, "at": 3.0, "kind": "done" if over else "halted", "error": "no answer"})
    for machine in world.machines.values():
        machine.journals[f"30000101-000000-{kind}"] = [dict(line) for line in lines]


@pytest.mark.parametrize("verb", ["resume", "rollback", "abort"])
@pytest.mark.parametrize("kind", ["scale-out", "scale-in"])
def test_scaling_resumes_only_with_its_own_command(verb: str, kind: str) -> None:
    world = World()
    scaling_journal(world, kind=kind)
    with pytest.raises(InputError, match=f"the unfinished {kind} of shop-web-1, shop-web-2 is not a rollout") as raised:
        getattr(rotations(world), verb)()
    assert raised.value.next_command == f"trivet {kind} test --web 2"
    assert (world.steps, world.lease) == ([], None)


@pytest.mark.parametrize("over", [False, True])
def test_status_and_history_include_scaling(over: bool) -> None:
    world = World()
    scaling_journal(world, over=over)
    status = rotations(world).status()
    where = {name: status[name] for name in ("state", "finished", "current", "step", "remaining")}
    nodes = ["shop-web-1", "shop-web-2"]
    assert where == (
        {"state": "done", "finished": nodes, "current": None, "step": None, "remaining": []}
        if over
        else {
            "state": "halted",
            "finished": [],
            "current": "shop-web-1, shop-web-2",
            "step": "create",
            "remaining": nodes,
        }
    )
    assert [item["change"]["kind"] for item in rotations(world).history()] == ["scale-out"]


def test_halted_scaling_neither_hides_nor_blocks_a_rollout() -> None:
    world = World()
    scaling_journal(world)
    world.fails[("node-2", Step.START)] = RemoteError("no answer")
    with pytest.raises(ChangeHalted):
        rotations(world).apply(RESIZE)
    assert rotations(world).status()["change"]["kind"] == "resize"
    rotations(world).resume()
    assert world.recorded == "12"
    assert rotations(world).status()["change"]["kind"] == "scale-out"


def test_stop_request_targets_the_running_change() -> None:
    world = World()
    scaling_journal(world)
    world.then[("node-2", Step.HAND_OVER)] = lambda world: rotations(world).request_stop() and None
    with pytest.raises(ChangeStopped):
        rotations(world).apply(RESIZE)
    assert "stop requested" in [line["kind"] for line in rotations(world).status()["lines"]]
