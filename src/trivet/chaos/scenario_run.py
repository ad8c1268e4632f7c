# SPDX-License-Identifier: GPL-3.0-or-later
"""Run one scenario: start the load, inject the fault, revert it, wait for recovery and build the result."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import UTC, datetime

from trivet.changes.run.events import Listener
from trivet.chaos.dependencies import Parts
from trivet.chaos.events import Injecting, ManualRepair, SuiteNoted, Undone
from trivet.chaos.load import Load
from trivet.chaos.observer import Observer
from trivet.chaos.result import ScenarioResult, customers_of, row_of
from trivet.chaos.scenario import Scenario, Targets
from trivet.chaos.targets import aim_at
from trivet.chaos.timeline import Look, detected, recovered, settled
from trivet.errors import ChaosHalted, TrivetError
from trivet.signals import shielded

WORDS = 3
"""The result lists all problems; an error message lists only this many."""


class Trial:
    """One run of a scenario. ``lab`` is the lab's name, used in error messages."""

    def __init__(self, lab: str, scenario: Scenario, parts: Parts, listener: Listener) -> None:
        self._lab = lab
        self._scenario = scenario
        self._parts = parts
        self._listener = listener
        self._at = moment()

    def run(self) -> ScenarioResult:
        """Run the scenario. The fault is reverted even after an exception.

        Raises:
            ChaosHalted: the lab is unhealthy before the injection.
        """
        dependencies = self._parts
        with dependencies.eyes() as observer:
            if self._settled(observer, dependencies.pace.healthy) is None:
                summary = in_short(said(observer.health_samples()))
                raise ChaosHalted(
                    f"{self._lab} is not healthy before {self._scenario.name}: {summary}",
                    f"trivet status {self._lab}",
                )
            dependencies.come_home()
            dependencies.ground.agents_forget()
            targets = aim_at(self._scenario.where, dependencies.ground.nodes, observer.facts())
            load = dependencies.load(self._scenario.name)
            load.start()
            try:
                return self._measured(targets, observer, load)
            except BaseException:
                with shielded(), suppress(TrivetError):
                    load.stop(hurry=True)
                raise

    def _measured(self, aim: Targets, eyes: Observer, load: Load) -> ScenarioResult:
        clock, timing, scenario = self._parts.clock, self._parts.pace, self._scenario
        clock.sleep(timing.before)
        load.mark("during")
        injected = clock.time()
        self._listener(Injecting(self._scenario.name, tuple(aim.victims)))
        with self._taken_back(aim):
            scenario.inject(self._parts.ground, aim)
            clock.sleep(scenario.lasts)
            undone = self._undo(aim, load, injected)
            samples = self._settled(eyes, scenario.limit)
            problems = () if samples else said(eyes.health_samples())
            still_unhealthy = not samples and not self._mended(aim, eyes)
        load.mark("after")
        clock.sleep(timing.after)
        report = load.stop()
        return row_of(
            scenario,
            self._at,
            aim.victims,
            customers_of(report, self._parts.homes, aim.victims, load.orders()),
            detected(samples or eyes.health_samples(), eyes.detector_events(), injected),
            recovered(samples, injected, undone) if samples else None,
            problems,
            left=still_unhealthy,
        )

    @contextmanager
    def _taken_back(self, aim: Targets) -> Iterator[None]:
        """Record the fault for the duration of the context, and revert it on an exception."""
        self._parts.record.save(self._scenario.name, aim)
        try:
            yield
        except BaseException:
            take_back(self._scenario, aim, self._parts)
            raise
        self._parts.record.clear()

    def _undo(self, aim: Targets, load: Load, injected: float) -> float | None:
        """Revert the fault if the scenario has an undo action, and return the time of the revert."""
        if self._scenario.undo is None:
            return None
        with shielded():
            self._scenario.undo(self._parts.ground, aim)
        load.mark("undone")
        undone = self._parts.clock.time()
        self._listener(Undone(self._scenario.name, round(undone - injected, 1)))
        return undone

    def _mended(self, aim: Targets, eyes: Observer) -> bool:
        """Apply the manual repair and return whether the lab becomes healthy."""
        summary = in_short(said(eyes.health_samples()))
        self._listener(ManualRepair(self._scenario.name, f"not healthy within {self._scenario.limit:g} s: {summary}"))
        if self._scenario.mend is not None:
            try:
                self._scenario.mend(self._parts.ground, aim)
            except TrivetError as error:
                self._listener(SuiteNoted(f"manual repair failed: {error.message}", self._scenario.name))
        return self._settled(eyes, self._parts.pace.mended) is not None

    def _settled(self, eyes: Observer, seconds: float) -> list[Look] | None:
        """Wait until the lab stays healthy for the stabilization period. Return the samples, or None on timeout."""
        clock, timing = self._parts.clock, self._parts.pace
        since = clock.time()
        while not settled(samples := eyes.health_samples(), since, timing.stable):
            if clock.time() - since >= seconds:
                return None
            clock.sleep(timing.poll)
        return samples


def take_back(scenario: Scenario, aim: Targets, parts: Parts) -> None:
    """Undo or repair an interrupted fault and clear its record, deferring signals until that is done.

    Raises:
        GridError: the action failed. The record is kept for the next run.
    """
    action = scenario.undo or scenario.mend
    with shielded():
        if action is not None:
            action(parts.ground, aim)
        parts.record.clear()


def said(looks: Sequence[Look]) -> tuple[str, ...]:
    return looks[-1].words if looks else ()


def in_short(words: Sequence[str]) -> str:
    """Join the first few problems into one line."""
    return "; ".join(words[:WORDS]) or "it did not stay healthy for long enough"


def moment() -> str:
    """Return the current UTC time in ISO format."""
    return datetime.now(UTC).isoformat(timespec="seconds")
