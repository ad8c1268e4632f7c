# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of one deploy in order, and report the result."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.changes.deploy.compose import DeployConfiguration
from trivet.changes.deploy.hold_decision import Decision, describe_expected_hold
from trivet.changes.deploy.plan import DEPLOY, POINT_OF_NO_RETURN, ROLLBACK, DeployPlan, DeployStep
from trivet.changes.deploy.steps import DeploySteps, in_flight_error
from trivet.changes.run.events import Noted
from trivet.changes.run.steps import StepContext
from trivet.errors import ChangeStopped, TrivetError
from trivet.model import labels
from trivet.release.build import Release


@dataclass(slots=True)
class DeployReport:
    """The result of a deploy. Durations are wall-clock seconds.

    Attributes:
        journal: path of the local copy.
        steps: seconds per step.
        held_seconds: how long requests were held; None if they were not.
        lost: the error for each node that became unreachable during the deploy.
        table_seconds: the estimated duration of the table changes.
    """

    plan: DeployPlan
    journal: Path
    seconds: float = 0.0
    steps: dict[str, float] = field(default_factory=dict)
    held_seconds: float | None = None
    lost: dict[str, str] = field(default_factory=dict)
    table_seconds: float = 0.0

    def to_dict(self) -> dict[str, Any]:
        """Return the report as JSON data."""
        return {
            "release": self.plan.release,
            "instance": self.plan.instance,
            "seconds": round(self.seconds, 1),
            "held_seconds": self.held_seconds,
            "table_seconds": self.table_seconds,
            "steps": self.steps,
            "lost": self.lost,
            "journal": str(self.journal),
            "changed": not self.plan.unchanged,
        }


@dataclass(frozen=True, slots=True)
class DeployContext:
    """The inputs of a deploy's steps. Both are None if the nodes already have the instance."""

    composed: DeployConfiguration | None = None
    release: Release | None = None


class DeployRun:
    """One run of a deploy's steps. ``history`` returns the summaries of earlier changes, newest first."""

    def __init__(
        self,
        plan: DeployPlan,
        inputs: DeployContext,
        context: StepContext,
        steps: DeploySteps,
        history: Callable[[], Sequence[Mapping[str, Any]]],
    ) -> None:
        self._history = history
        self._plan = plan
        self._inputs = inputs
        self._context = context
        self._steps = steps
        self._started = time.monotonic()
        self._seconds: dict[str, float] = {}
        self._decisions: dict[str, Decision] = {}
        self._short_hold: float | None = None
        self._hold_started: float | None = None
        self._hold_ended: float | None = None
        self.held: bool | None = None
        self.past_point_of_no_return = False
        self.problem: TrivetError | None = None
        """The error of a failed post-deploy hook. The release is active regardless."""

    def run_steps(self, remaining: list[DeployStep]) -> None:
        """Run the remaining steps. Raise TrivetError if one fails or a stop is requested."""
        # A deploy that resumes after the record step may be visible to users, and is not undone automatically.
        self.past_point_of_no_return = POINT_OF_NO_RETURN not in remaining
        for step in remaining:
            if not self._is_needed(step):
                continue
            self._context.check_lease(step)
            self._check_stop_request(step)
            self.past_point_of_no_return = self.past_point_of_no_return or step == POINT_OF_NO_RETURN
            self._context.begin(step, majority=step in (DeployStep.EXTEND, DeployStep.HOOK, DeployStep.RECORD))
            self._seconds[step] = self._context.do(step, self._step_functions()[step])

    def _is_needed(self, step: DeployStep) -> bool:
        if step == DeployStep.STATIC:
            return any(decision.static for decision in self._decisions.values())
        if step == DeployStep.EXTEND:
            return any(decision.extends for decision in self._decisions.values())
        return bool(self.held) or step not in (DeployStep.HOLD, DeployStep.RELEASE)

    def _check_stop_request(self, before: DeployStep) -> None:
        """Raise ChangeStopped if a stop was requested, except before the short switch and release steps."""
        if before not in (DeployStep.SWITCH, DeployStep.RELEASE) and (by := self._context.stopped_by()):
            raise ChangeStopped(
                f"stopped by {by} before the {labels.label(before)} step", f"trivet deploy {self._plan.label} --resume"
            )

    def _step_functions(self) -> Mapping[DeployStep, Callable[[], None]]:
        instance = self._plan.instance
        return {
            DeployStep.SHIP: self._ship,
            DeployStep.RUNTIME: self._runtime,
            DeployStep.PREPARE: self._prepare,
            DeployStep.ASK: self._check_migrations,
            DeployStep.STATIC: self._static,
            DeployStep.EXTEND: self._extend,
            DeployStep.HOLD: self._hold,
            DeployStep.REST: self._steps.stop_workers,
            DeployStep.WORK: self._steps.start_workers,
            DeployStep.HOOK: lambda: self._steps.hook(instance, "deploy", self._plan.hook_node),
            DeployStep.TAKE: lambda: self._steps.distribute_files(
                instance, self._plan.hook_node, is_return=self._plan.kind == ROLLBACK
            ),
            DeployStep.WARM: self._warm,
            DeployStep.RECORD: lambda: self._steps.record(instance),
            DeployStep.SWITCH: lambda: self._steps.switch(instance, at_once=bool(self.held)),
            DeployStep.RELEASE: self._release,
            DeployStep.POST_DEPLOY: self._post_deploy,
            DeployStep.RETIRE: lambda: self._steps.retire(instance, self._plan.before),
            DeployStep.VERDICT: self._steps.check_health,
        }

    def _ship(self) -> None:
        assert self._inputs.release is not None and self._inputs.composed is not None
        for release in (self._inputs.release, *self._inputs.composed.beside):
            self._steps.ship(release.name, release.archive, release.sha256)

    def _runtime(self) -> None:
        composed = self._inputs.composed
        for warning in self._steps.runtime(composed.instance if composed else self._plan.instance):
            self._note(warning, f"W: {warning}")

    def _prepare(self) -> None:
        if self._inputs.composed is None:
            self._steps.restore(self._plan.instance)
            return
        for cores in self._inputs.composed.cores.values():
            self._steps.configure_solr(cores)
        self._steps.prepare(self._inputs.composed.instance, self._inputs.composed.accounts)

    def _check_migrations(self) -> None:
        plan = self._plan
        for instance, hold in {plan.instance: plan.hold, **plan.beside}.items():
            last = self._decisions[instance] = self._steps.check_migrations(instance, hold, plan.before, plan.hook_node)
            if last.held:
                break
        self.held, reason = last.held, (last if last.held else self._decisions[plan.instance]).why
        self._context.journal.write("decided", hold=self.held, reason=reason)
        self._context.listener(Noted(f"requests {'are' if self.held else 'are not'} held during the hook: {reason}"))
        if self.held and (text := describe_expected_hold(self._history(), plan.hold, self._table_seconds)):
            self._note(text, text)

    @property
    def _table_seconds(self) -> float:
        return sum(decision.table_seconds for decision in self._decisions.values())

    def _static(self) -> None:
        for instance, decision in self._decisions.items():
            if decision.static:
                self._steps.static(instance, self._plan.hook_node)

    def _extend(self) -> None:
        extended = (instance for instance, decision in self._decisions.items() if decision.extends)
        self._short_hold = round(max(self._steps.extend(instance, self._plan.hook_node) for instance in extended), 2)

    def _hold(self) -> None:
        self._hold_started = time.monotonic()
        if in_flight := self._steps.hold():
            raise in_flight_error(in_flight, self._plan.label)

    def _warm(self) -> None:
        self._steps.warm(self._plan.instance, is_return=self._plan.kind == ROLLBACK)
        # It would prolong a hold, and a rollback finds the earlier instance's pages still cached.
        if self._plan.kind == DEPLOY and not self.held:
            self._steps.warm_page_cache(self._plan.instance)

    def _release(self) -> None:
        self._steps.release()
        self._hold_ended = time.monotonic()

    def _post_deploy(self) -> None:
        try:
            self._steps.hook(self._plan.instance, "post_deploy", self._plan.hook_node)
        except TrivetError as error:
            self.problem = error
            self._note(error.message, f"W: {error.message} (the new release is active)")

    def _note(self, recorded: str, shown: str) -> None:
        self._context.journal.write("note", text=recorded)
        self._context.listener(Noted(shown))

    def report(self, journal: Path) -> DeployReport:
        held = self._short_hold
        if self._hold_started is not None and self._hold_ended is not None:
            held = round(self._hold_ended - self._hold_started, 2)
        seconds = time.monotonic() - self._started
        return DeployReport(
            self._plan, journal, seconds, dict(self._seconds), held, self._steps.lost, self._table_seconds
        )
