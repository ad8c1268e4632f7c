# SPDX-License-Identifier: GPL-3.0-or-later
"""A deploy reaches the same final state however often, and in whichever step, its runner is killed."""

from __future__ import annotations

from collections.abc import Callable
from types import MappingProxyType
from typing import Any, cast

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.unit.deploy.test_deploy_plan import PLAN
from trivet.changes.deploy.hold_decision import Decision
from trivet.changes.deploy.plan import DEPLOY_STEPS, DeployProgress, DeployStep
from trivet.changes.deploy.run import DeployContext, DeployRun
from trivet.changes.deploy.steps import DeploySteps
from trivet.changes.run.events import ignore_event
from trivet.changes.run.journal import Journal
from trivet.changes.run.lease import HeldLease
from trivet.changes.run.steps import StepContext
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeHalted, ChangeStopped
from trivet.model.labels import label


class Killed(BaseException):
    """Simulates SIGKILL of the runner."""


class World:
    """The state of the nodes, as changed by the steps."""

    def __init__(self, hold: bool) -> None:
        self.asks_for_hold = hold
        self.held = False
        self.crons = True
        self.prepared = False
        self.hooked_while_held: list[bool] = []
        self.serving = PLAN.before
        self.recorded = PLAN.before
        self.served_while_held: list[bool] = []
        self.done: list[str] = []

    def __getattr__(self, name: str) -> Callable[..., Any]:
        return lambda *_args, **_options: self._do(name)

    def hook(self, _instance: str, hook: str, _node: str) -> float:
        """Only the deploy hook changes the schema."""
        if hook == "deploy":
            self.hooked_while_held.append(self.held)
        self._do(f"{hook} hook")
        return 0.1

    def _do(self, name: str) -> Any:
        self.done.append(name)
        if name == "runtime":
            return []
        if name == "prepare":
            self.prepared = True
        elif name == "check_migrations":
            return Decision(self.asks_for_hold, "so it is", static=True, extends="extend" not in self.done)
        elif name == "extend":
            assert not self.crons and "deploy hook" not in self.done
            return 0.5
        elif name == "hold":
            self.held = True
            return 0
        elif name == "release":
            self.held = False
        elif name == "stop_workers":
            self.crons = False
        elif name == "start_workers":
            self.crons = True
        elif name == "record":
            self.recorded = PLAN.instance
        elif name == "switch":
            self.served_while_held.append(self.held)
            self.serving = PLAN.instance
        return None

    @property
    def lost(self) -> dict[str, str]:
        return {}

    def expire(self) -> None:
        """Expire the hold, as the agents do when it is not renewed."""
        self.held = False


class Lines:
    """An in-memory journal that can kill the runner right after a step's line is written."""

    def __init__(self) -> None:
        self.lines: list[dict[str, Any]] = [{"kind": "plan"}]
        self.stop_requested_by = None
        self.killed_at: tuple[str, str] | None = None

    def write(self, kind: str, *, majority: bool = False, **values: Any) -> None:
        self.lines.append({"kind": kind, **values})
        if self.killed_at == (kind, values.get("step")):
            self.killed_at = None
            raise Killed


class Held:
    def check(self) -> None:
        """Never fail."""


def run(world: World, journal: Lines, stop: StopRequest | None = None) -> DeployRun:
    """Run one runner, which starts the deploy or resumes it from the journal."""
    under_way = StepContext(cast(HeldLease, Held()), cast(Journal, journal), ignore_event, stop or StopRequest())
    standing = DeployProgress.of(journal.lines)
    fake = cast(DeploySteps, world)
    made = DeployRun(
        PLAN, DeployContext(composed=cast(Any, Composed()), release=cast(Any, Composed())), under_way, fake, list
    )
    made.held = standing.held
    made.run_steps(standing.remaining(DEPLOY_STEPS))
    return made


class Composed:
    """Placeholder for the configuration and the release."""

    beside = ()

    instance = name = archive = sha256 = ""
    accounts = ()
    cores = MappingProxyType({})


MOMENTS = st.lists(
    st.tuples(st.sampled_from(["begin", "end"]), st.sampled_from([step.value for step in DeployStep])), max_size=5
)


@given(st.booleans(), MOMENTS)
def test_every_killed_deploy_can_be_resumed(hold: bool, moments: list[tuple[str, str]]) -> None:
    world, journal = World(hold), Lines()
    for moment in moments:
        journal.killed_at = moment
        try:
            run(world, journal)
        except Killed:
            world.expire()
            continue
        break
    journal.killed_at = None
    run(world, journal)
    assert (world.serving, world.recorded) == (PLAN.instance, PLAN.instance)
    assert world.crons and not world.held
    assert world.done.count("extend") == 1
    if hold:
        assert all(world.hooked_while_held), "the schema was changed while requests came"
        assert world.served_while_held[-1], "the release was switched while requests came"
    else:
        assert "hold" not in world.done


@pytest.mark.parametrize("step", [step for step in DeployStep if step not in (DeployStep.SWITCH, DeployStep.RELEASE)])
def test_stop_request_is_honoured_before_every_step_except_the_switch(step: DeployStep) -> None:
    world, journal, stop = World(hold=True), Lines(), StopRequest()
    original = journal.write

    def write(kind: str, **values: Any) -> None:
        original(kind, **values)
        before = DEPLOY_STEPS.index(step) - 1
        if kind == "end" and before >= 0 and values["step"] == DEPLOY_STEPS[before]:
            stop.by = "SIGINT"

    journal.write = write  # type: ignore[method-assign]
    if step is DEPLOY_STEPS[0]:
        stop.by = "SIGINT"
    with pytest.raises(ChangeStopped, match=f"before the {label(step)} step"):
        run(world, journal, stop)


def test_failed_post_deploy_hook_is_reported_and_release_stays_active() -> None:
    class Failing(World):
        def _do(self, name: str) -> Any:
            if name == "post_deploy hook":
                raise ChangeHalted("the post_deploy hook failed with status code 3")
            return super()._do(name)

    world, journal = Failing(hold=False), Lines()
    made = run(world, journal)
    assert made.problem is not None and "status code 3" in made.problem.message
    assert world.serving == PLAN.instance and world.crons


def test_requests_still_in_flight_fail_the_deploy_before_the_hook() -> None:
    class Slow(World):
        def _do(self, name: str) -> Any:
            return 3 if name == "hold" else super()._do(name)

    world = Slow(hold=True)
    with pytest.raises(ChangeHalted, match="3 requests were still in flight"):
        run(world, Lines())
    assert "deploy hook" not in world.done and world.serving == PLAN.before
