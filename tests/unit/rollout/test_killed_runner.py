# SPDX-License-Identifier: GPL-3.0-or-later
"""Kill the runner at every action of every step, then resume, roll back or abort, and check the final state.

An action is anything that changes the cluster or one node's copy of the journal. The runner is killed both just before
and just after each. The next runner may be on another machine, without a local copy of the journal.
"""

from __future__ import annotations

import functools
import itertools
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from tests.unit.environments import NAMES, environment
from tests.unit.rollout.simulation import Handle, Killed, World, change_of
from trivet.changes.rollout import engine
from trivet.changes.rollout import rotations as rotations_module
from trivet.changes.rollout.change import Change, Kind, Step
from trivet.changes.rollout.rotations import Rotations
from trivet.errors import ChangeHalted, InputError, RemoteError

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def quick(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setattr(engine, "SETTLE_SECONDS", -1.0)
    monkeypatch.setattr(engine, "POLL_SECONDS", 0.0)
    # Give each run its own pid, as in production, so that journal names are unique.
    numbers = itertools.count()
    monkeypatch.setattr(rotations_module, "run_owner", lambda: f"operator@laptop:{next(numbers)}")


@functools.cache
def acts_of(kind: Kind) -> int:
    """Return the number of actions in an uninterrupted change."""
    handle = Handle(World())
    Rotations(environment(), connect=handle).apply(change_of(kind))
    return handle.count


@functools.cache
def undisturbed(kind: Kind) -> dict[str, Any]:
    world = World()
    Rotations(environment(), connect=Handle(world)).apply(change_of(kind))
    return world.shape()


def begin(world: World, change: Change, kill_at: int, after: bool) -> None:
    with pytest.raises(Killed):
        Rotations(environment(), connect=Handle(world, kill_at, after)).apply(change)
    assert world.least_serving >= 2


def finish(world: World, verb: str, change: Change) -> None:
    """Repeat an action until it completes. A change whose journal reached no node is started again."""
    rotations = Rotations(environment(), connect=Handle(world))
    try:
        getattr(rotations, verb)()
    except InputError as error:
        assert "no interrupted change" in error.message
        world.lease = None  # Expired.
        if verb == "resume" and world.shape() != undisturbed(change.kind):
            rotations.apply(change)


def check_healthy(world: World) -> None:
    assert all(machine.serves and machine.configured_for == machine.size for machine in world.machines.values())
    assert world.allocation == "all"
    assert world.homes == {name: name for name in NAMES}
    assert world.least_serving >= 2
    assert not world.lease_alive, "only a dead run leaves its lease, which expires"
    states = [item["state"] for item in Rotations(environment(), connect=Handle(world)).history()]
    assert not {"running", "halted"} & set(states)


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("kind", list(Kind))
def test_resume_after_any_kill_matches_an_uninterrupted_run(kind: Kind, after: bool) -> None:
    for kill_at in range(1, acts_of(kind) + 1):
        world = World()
        begin(world, change_of(kind), kill_at, after)
        finish(world, "resume", change_of(kind))
        check_healthy(world)
        assert world.shape() == undisturbed(kind), f"killed at act {kill_at}: {world.acts[kill_at - 1 : kill_at]}"


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
def test_rollback_after_any_kill_restores_the_initial_state(after: bool) -> None:
    for kill_at in range(1, acts_of(Kind.RESIZE) + 1):
        world = World()
        begin(world, change_of(Kind.RESIZE), kill_at, after)
        finish(world, "rollback", change_of(Kind.RESIZE))
        check_healthy(world)
        done = [line for copy in world.machines["node-1"].journals.values() for line in copy if line["kind"] == "done"]
        sizes = {machine.size for machine in world.machines.values()}
        assert sizes == {"6"} or (sizes == {"12"} and len(done) == 1), f"killed at act {kill_at}"


def halted_at(step: Step) -> World:
    """A resize that halted at its second node."""
    world = World(fails={("node-3", step): RemoteError("no answer")})
    with pytest.raises(ChangeHalted):
        Rotations(environment(), connect=Handle(world)).apply(change_of(Kind.RESIZE))
    return world


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("step", [Step.DRAIN, Step.STOP, Step.RESIZE, Step.START, Step.GATE, Step.UNDRAIN, Step.SOAK])
def test_killed_rollback_resumes_to_the_previous_size(step: Step, after: bool) -> None:
    handle = Handle(halted_at(step))
    Rotations(environment(), connect=handle).rollback()
    for kill_at in range(1, handle.count + 1):
        world = halted_at(step)
        with pytest.raises(Killed):
            Rotations(environment(), connect=Handle(world, kill_at, after)).rollback()
        begun = any(len(machine.journals) > 1 for machine in world.machines.values())
        rotations = Rotations(environment(), connect=Handle(world))
        try:
            rotations.resume() if begun else rotations.rollback()
        except InputError as error:
            assert "no interrupted change" in error.message
            world.lease = None  # Expired.
        check_healthy(world)
        assert {machine.size for machine in world.machines.values()} == {"6"}, f"killed at act {kill_at}"


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
def test_abort_after_any_kill_leaves_every_node_serving(after: bool) -> None:
    for kill_at in range(1, acts_of(Kind.RESIZE) + 1):
        world = World()
        begin(world, change_of(Kind.RESIZE), kill_at, after)
        finish(world, "abort", change_of(Kind.RESIZE))
        check_healthy(world)


@settings(max_examples=300, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(
    kind=st.sampled_from(list(Kind)),
    kills=st.lists(st.tuples(st.integers(1, 150), st.booleans(), st.booleans()), min_size=1, max_size=5),
)
# The last journal line is on only one node, which is the first that the next change replaces.
@example(kind=Kind.REPLACE, kills=[(2, False, False), (80, False, False), (1, False, False), (2, False, False)])
def test_resume_after_many_kills_from_any_machine(
    kind: Kind, kills: list[tuple[int, bool, bool]], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    world = World()
    change = change_of(kind)
    verb = "apply"
    for number, (kill_at, after, elsewhere) in enumerate(kills):
        if elsewhere:
            monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / f"machine-{number}"))
        rotations = Rotations(environment(), connect=Handle(world, kill_at, after))
        try:
            rotations.apply(change) if verb == "apply" else rotations.resume()
        except Killed:
            verb = "resume"
        except InputError:
            # No line reached a node. The dead run's lease expires, and the change starts again.
            verb, world.lease = "apply", None
        assert world.least_serving >= 2
    if world.shape() != undisturbed(kind) or Rotations(environment(), connect=Handle(world)).status().get("state") in (
        "running",
        "halted",
    ):
        finish(world, "resume", change)
    check_healthy(world)
    assert world.shape() == undisturbed(kind)
