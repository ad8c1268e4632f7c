# SPDX-License-Identifier: GPL-3.0-or-later
"""What a growth, its resumption and its abort do, given the journals. The agents' journals and leases are real."""

from __future__ import annotations

import contextlib
import shutil
from copy import copy
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from tests.unit.grow.shops import REQUEST, one_node
from tests.unit.run.agents import Agents
from trivet.changes.grow import Growth, engine
from trivet.changes.grow.inventory import with_new_nodes
from trivet.changes.grow.plan import ABORT_STEPS, ABORTABLE_STEPS, STEP_DESCRIPTIONS, Step
from trivet.changes.grow.planner import draft_plan
from trivet.changes.rollout.plan import Refusal
from trivet.changes.run import base
from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.events import Reported
from trivet.changes.run.journal import list_changes
from trivet.changes.run.lease import Lease, query_votes
from trivet.changes.run.report import ReportWriter
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeHalted, ChangeStopped, InputError, LeaseHeld, RemoteError
from trivet.model import Environment, Node

STEPS = list(STEP_DESCRIPTIONS)


class Machines(Agents):
    def of(self, environment: Environment) -> Machines:
        other = copy(self)
        other.environment = environment
        return other

    def run(self, node: Node, words: list[str], timeout: float = 30.0) -> None:
        with contextlib.suppress(RemoteError):
            super().run(node, words, timeout)


class Shop:
    """The inventory and the machines, which outlive a run. It also stands in for the steps, and records them."""

    def __init__(self, folder: Path, patch: pytest.MonkeyPatch) -> None:
        self.folder = folder
        self.inventory = self.small = one_node(folder)
        self.plan = replace(draft_plan(self.small, REQUEST), steps=tuple(STEPS))
        self.grown = with_new_nodes(self.small, self.plan)
        self.machines = Machines(folder, patch)
        self.machines.silent.update(self.plan.names)
        self.ran: list[Step] = []
        self.during: dict[Step, Any] = {}
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.setattr(base, "Nodes", self.machines.of)
        patch.setattr(engine, "GrowSteps", self._steps)
        patch.setattr(engine, "first_node_refusals", lambda nodes: [])
        patch.setattr(engine, "snapshot", lambda nodes, when: {"when": when, "state": "healthy", "nodes": {}})

    def _steps(self, nodes: Machines, *_: object) -> Shop:
        self.nodes, self.ran = nodes, []
        return self

    def apply(self, step: Step) -> None:
        self.ran.append(step)
        if step in (Step.CREATE, Step.INSTALL, Step.REVERT):
            self.inventory = self.small if step is Step.REVERT else self.grown
            self.nodes = self.nodes.of(self.inventory)
        self.during.pop(step, lambda: None)()
        if step is Step.INSTALL:
            self.machines.silent.clear()

    def growth(self, **options: Any) -> Growth:
        return Growth(self.inventory, **options)

    def fail_in(self, step: Step) -> None:
        def fail() -> None:
            raise RemoteError("shop-3 is unreachable")

        self.during[step] = fail

    def halt_in(self, step: Step) -> ChangeHalted:
        self.fail_in(step)
        with pytest.raises(ChangeHalted, match=f"^{step}: shop-3 is unreachable") as raised:
            self.growth().apply(self.plan)
        return raised.value

    def kill_in(self, step: Step) -> None:
        """Leave the journals as a controller does that dies during a step and never returns."""
        self.halt_in(step)
        shutil.rmtree(self.folder / "state")
        for path in self.folder.rglob("*.jsonl"):
            path.write_text("".join(path.read_text().splitlines(keepends=True)[:-2]))
        assert self.states() == ["running"]

    def states(self) -> list[str]:
        return [item["state"] for item in list_changes(NodeJournals(self.machines.of(self.inventory)))]


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(tmp_path, monkeypatch)


def test_runs_every_step_and_leaves_the_whole_journal_on_all_nodes(shop: Shop) -> None:
    events: list[Any] = []
    with ReportWriter(shop.small.label, events.append) as writer:
        report = shop.growth(listener=writer).apply(shop.plan)
    assert shop.ran == list(report.steps) == STEPS and not report.aborted
    nodes = shop.machines.of(shop.grown)
    first, *others = NodeJournals(nodes).read(report.journal.stem).values()
    assert others == [first, first] and (first[0]["kind"], first[-1]["kind"]) == ("plan", "done")
    assert not any(query_votes(nodes).values())
    assert isinstance(events[-1], Reported) and "shop-3" in Path(events[-1].html).read_text()


def test_controllers_with_either_inventory_are_locked_out(shop: Shop) -> None:
    def compete() -> None:
        for environment in (shop.small, shop.grown):
            with pytest.raises(LeaseHeld, match="growth by"), Lease(shop.machines.of(environment), "other", "deploy"):
                pass

    shop.during[Step.DATABASE] = compete
    shop.growth().apply(shop.plan)
    assert not shop.during


def test_refused_plan_changes_nothing(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(InputError, match="not healthy"):
        shop.growth().apply(replace(shop.plan, refusals=(Refusal("shop is not healthy"),)))
    monkeypatch.setattr(engine, "first_node_refusals", lambda nodes: [Refusal("a deploy has begun")])
    with pytest.raises(InputError, match="a deploy has begun"):
        shop.growth().apply(shop.plan)
    assert shop.ran == shop.states() == []


@pytest.mark.parametrize("step", STEPS)
def test_another_controller_resumes_at_the_interrupted_step(step: Step, shop: Shop) -> None:
    shop.kill_in(step)
    shop.growth().resume()
    assert shop.ran == STEPS[STEPS.index(step) :]
    assert shop.states() == ["done"]


@pytest.mark.parametrize("step", ABORTABLE_STEPS)
def test_abort_needs_only_the_first_node(step: Step, shop: Shop) -> None:
    assert shop.halt_in(step).next_command.endswith("--resume, or --abort")
    shop.machines.silent.update(shop.plan.names)
    assert shop.growth().abort().aborted
    assert (shop.ran, shop.inventory, shop.states()) == (list(ABORT_STEPS), shop.small, ["aborted"])


@pytest.mark.parametrize("step", [Step.SEARCH, Step.VOTES, Step.HEALTH])
def test_abort_is_refused_once_the_new_nodes_may_have_votes(step: Step, shop: Shop) -> None:
    assert shop.halt_in(step).next_command.endswith("--resume")
    with pytest.raises(InputError, match="cannot be aborted"):
        shop.growth().abort()
    assert (shop.ran[-1], shop.states()) == (step, ["halted"])


def test_stop_request_after_the_last_abortable_step_still_allows_an_abort(shop: Shop) -> None:
    stop = StopRequest()
    shop.during[Step.FILES] = lambda: setattr(stop, "by", "the operator")
    with pytest.raises(ChangeStopped, match="stopped by the operator"):
        shop.growth(stop=stop).apply(shop.plan)
    assert shop.ran == list(ABORTABLE_STEPS)
    assert shop.growth().abort().aborted


@pytest.mark.parametrize("step", ABORT_STEPS)
def test_interrupted_abort_can_only_be_repeated(step: Step, shop: Shop) -> None:
    shop.halt_in(Step.FILES)
    shop.fail_in(step)
    with pytest.raises(ChangeHalted) as raised:
        shop.growth().abort()
    assert raised.value.next_command.endswith(" --abort") and "--resume" not in raised.value.next_command
    with pytest.raises(InputError, match="an abort of this growth has begun"):
        shop.growth().resume()
    shop.growth().abort()
    assert (shop.ran, shop.states()) == (list(ABORT_STEPS), ["aborted"])


def test_resume_refuses_an_inventory_without_the_new_nodes(shop: Shop) -> None:
    shop.halt_in(Step.VOTES)
    with pytest.raises(InputError, match="lacks the new nodes"):
        Growth(shop.small).resume()


def test_resume_runs_no_step_without_a_majority_of_three(shop: Shop) -> None:
    shop.halt_in(Step.VOTES)
    shop.machines.silent.update(shop.plan.names)
    with pytest.raises(LeaseHeld, match="no majority"):
        shop.growth().resume()
    assert shop.ran == []


@pytest.mark.parametrize("action", ["resume", "abort"])
def test_finished_growth_is_neither_resumed_nor_aborted(action: str, shop: Shop) -> None:
    shop.growth().apply(shop.plan)
    with pytest.raises(InputError, match="no unfinished growth"):
        getattr(shop.growth(), action)()


@pytest.mark.parametrize("action", ["resume", "abort"])
def test_unreachable_first_node_is_not_reported_as_nothing_to_do(action: str, shop: Shop) -> None:
    shop.halt_in(Step.DATABASE)
    shop.machines.silent.add("shop-1")
    with pytest.raises(RemoteError, match="shop-1"):
        getattr(shop.growth(), action)()
