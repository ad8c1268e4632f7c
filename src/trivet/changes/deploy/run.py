# SPDX-License-Identifier: GPL-3.0-or-later
"""One deploy as it runs: its steps in their order, and its report."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.changes.deploy.compose import Composed
from trivet.changes.deploy.plan import (
    ROLLBACK,
    UNDONE_UNTIL,
    DeployPlan,
    DeployStep,
)
from trivet.changes.deploy.steps import DeploySteps, still_in_flight
from trivet.changes.deploy.wait import Decision, expectation
from trivet.changes.run.events import Noted
from trivet.changes.run.steps import StepContext
from trivet.errors import ChangeStopped, TrivetError
from trivet.release.build import Release


@dataclass(slots=True)
class DeployReport:
    """What was done. Seconds are wall clock, by step in ``steps``.

    Attributes:
        journal: this machine's copy.
        held_seconds: how long requests waited; None when none had to.
        lost: nodes that were lost meanwhile, and how that showed.
        table_seconds: that changes of tables were expected to take.
    """

    plan: DeployPlan
    journal: Path
    seconds: float = 0.0
    steps: dict[str, float] = field(default_factory=dict)
    held_seconds: float | None = None
    lost: dict[str, str] = field(default_factory=dict)
    table_seconds: float = 0.0

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return {
            "release": self.plan.release,
            "instance": self.plan.instance,
            "seconds": round(self.seconds, 1),
            "held_seconds": self.held_seconds,
            "table_seconds": self.table_seconds,
            "steps": self.steps,
            "lost": self.lost,
            "journal": str(self.journal),
        }


@dataclass(frozen=True, slots=True)
class DeployContext:
    """What the steps of one deploy need. Without a release it is one that the nodes have."""

    composed: Composed | None = None
    release: Release | None = None


class DeployRun:
    """The steps of one deploy, one after the other.

    Args:
        history: gives the summaries of earlier changes, the newest first.
    """

    def __init__(
        self,
        plan: DeployPlan,
        work: DeployContext,
        under_way: StepContext,
        steps: DeploySteps,
        history: Callable[[], Sequence[Mapping[str, Any]]],
    ) -> None:
        self._history = history
        self._plan = plan
        self._work = work
        self._under_way = under_way
        self._steps = steps
        self._began = time.monotonic()
        self._seconds: dict[str, float] = {}
        self._decisions: dict[str, Decision] = {}
        self._short_hold: float | None = None
        self._hold_began: float | None = None
        self._hold_ended: float | None = None
        self.held: bool | None = None
        self.beyond_return = False
        self.problem: TrivetError | None = None
        """A post-deploy hook that failed: the release is live all the same."""

    def through(self, remaining: list[DeployStep]) -> None:
        """Do the steps.

        Raises:
            TrivetError: one failed, or it was stopped.
        """
        # On the way already: what may have been seen is not undone by itself.
        self.beyond_return = UNDONE_UNTIL not in remaining
        for step in remaining:
            if not self._is_needed(step):
                continue
            self._under_way.check_lease(step)
            self._heed_stop(step)
            self.beyond_return = self.beyond_return or step == UNDONE_UNTIL
            self._under_way.begin(step, majority=step in (DeployStep.EXTEND, DeployStep.HOOK, DeployStep.RECORD))
            self._seconds[step] = self._under_way.do(step, self._works()[step])

    def _is_needed(self, step: DeployStep) -> bool:
        if step == DeployStep.STATIC:
            return any(one.static for one in self._decisions.values())
        if step == DeployStep.EXTEND:
            return any(one.extends for one in self._decisions.values())
        return bool(self.held) or step not in (DeployStep.HOLD, DeployStep.RELEASE)

    def _heed_stop(self, before: DeployStep) -> None:
        """Stop where nothing is half-done: up to the record it is undone, and later it is short."""
        if before not in (DeployStep.SWITCH, DeployStep.RELEASE) and (by := self._under_way.stopped_by()):
            raise ChangeStopped(f"stopped by {by} before {before}", f"trivet deploy {self._plan.label} --resume")

    def _works(self) -> Mapping[DeployStep, Callable[[], None]]:
        instance = self._plan.instance
        return {
            DeployStep.SHIP: self._ship,
            DeployStep.RUNTIME: self._runtime,
            DeployStep.PREPARE: self._prepare,
            DeployStep.ASK: self._ask,
            DeployStep.STATIC: self._static,
            DeployStep.EXTEND: self._extend,
            DeployStep.HOLD: self._hold,
            DeployStep.REST: self._steps.rest,
            DeployStep.WORK: self._steps.work,
            DeployStep.HOOK: lambda: self._hook("deploy"),
            DeployStep.TAKE: lambda: self._steps.take(
                instance, self._plan.hook_node, is_return=self._plan.kind == ROLLBACK
            ),
            DeployStep.WARM: lambda: self._steps.warm(instance),
            DeployStep.RECORD: lambda: self._steps.record(instance),
            DeployStep.SWITCH: lambda: self._steps.switch(instance, at_once=bool(self.held)),
            DeployStep.RELEASE: self._release,
            DeployStep.POST_DEPLOY: self._post_deploy,
            DeployStep.RETIRE: lambda: self._steps.retire(instance),
            DeployStep.VERDICT: self._steps.verdict,
        }

    def _ship(self) -> None:
        assert self._work.release is not None and self._work.composed is not None
        for release in (self._work.release, *self._work.composed.beside):
            self._steps.ship(release.name, release.archive, release.sha256)

    def _runtime(self) -> None:
        composed = self._work.composed
        for warning in self._steps.runtime(composed.instance if composed else self._plan.instance):
            self._under_way.journal.write("note", text=warning)
            self._under_way.listener(Noted(f"W: {warning}"))

    def _prepare(self) -> None:
        if self._work.composed is None:
            self._steps.restore(self._plan.instance)
            return
        for cores in self._work.composed.cores.values():
            self._steps.configure_solr(cores)
        self._steps.prepare(self._work.composed.instance, self._work.composed.accounts)

    def _ask(self) -> None:
        plan = self._plan
        for instance, hold in {plan.instance: plan.hold, **plan.beside}.items():
            last = self._decisions[instance] = self._steps.ask(instance, hold, plan.before, plan.hook_node)
            if last.held:
                break
        self.held, why = last.held, (last if last.held else self._decisions[plan.instance]).why
        self._under_way.journal.write("decided", hold=self.held, reason=why)
        self._under_way.listener(Noted(f"requests {'wait for' if self.held else 'do not wait for'} the hook: {why}"))
        if self.held and (text := expectation(self._history(), plan.hold, self._table_seconds)):
            self._under_way.journal.write("note", text=text)
            self._under_way.listener(Noted(text))

    @property
    def _table_seconds(self) -> float:
        return sum(one.table_seconds for one in self._decisions.values())

    def _static(self) -> None:
        for instance, one in self._decisions.items():
            if one.static:
                self._steps.static(instance, self._plan.hook_node)

    def _extend(self) -> None:
        extended = (instance for instance, one in self._decisions.items() if one.extends)
        self._short_hold = round(max(self._steps.extend(instance, self._plan.hook_node) for instance in extended), 2)

    def _hold(self) -> None:
        self._hold_began = time.monotonic()
        if left := self._steps.hold():
            raise still_in_flight(left, self._plan.label)

    def _hook(self, hook: str) -> None:
        self._steps.hook(self._plan.instance, hook, self._plan.hook_node)

    def _release(self) -> None:
        self._steps.release()
        self._hold_ended = time.monotonic()

    def _post_deploy(self) -> None:
        try:
            self._hook("post_deploy")
        except TrivetError as error:
            self.problem = error
            self._under_way.journal.write("note", text=error.message)
            self._under_way.listener(Noted(f"W: {error.message} (the new release is live)"))

    def report(self, journal: Path) -> DeployReport:
        """What was done."""
        held = self._short_hold
        if self._hold_began is not None and self._hold_ended is not None:
            held = round(self._hold_ended - self._hold_began, 2)
        seconds = time.monotonic() - self._began
        return DeployReport(
            self._plan, journal, seconds, dict(self._seconds), held, self._steps.lost, self._table_seconds
        )
