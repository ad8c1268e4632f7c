# SPDX-License-Identifier: GPL-3.0-or-later
"""Run scenarios on a lab: start the load, inject the fault, revert it, wait for recovery and build the result."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime

from trivet.changes.run.events import Listener, ignore_event
from trivet.chaos.dependencies import Dependencies
from trivet.chaos.events import FaultReverted, Injecting, ManualRepair, ScenarioFinished, ScenarioStarted, SuiteMessage
from trivet.chaos.load import Load
from trivet.chaos.observer import Observer
from trivet.chaos.result import ScenarioResult, build_result, empty_result, measure_impact
from trivet.chaos.scenario import Scenario, Targets, Where
from trivet.chaos.scenarios import catalogue
from trivet.chaos.timeline import HealthSample, find_recovery, first_detection, is_stable, serving_again
from trivet.errors import ChaosHalted, NotBroken, TrivetError
from trivet.node.health.facts import ClusterFacts
from trivet.node.services.database.roles import writer
from trivet.node.services.redis.roles import redis_primary
from trivet.signals import defer_signals

MAX_LISTED_PROBLEMS = 3
"""The result lists all problems; an error message lists only this many."""


class Suite:
    """Runs scenarios, each only on a healthy lab. ``lab`` is the lab's name, used in error messages."""

    def __init__(self, lab: str, dependencies: Dependencies, listener: Listener = ignore_event) -> None:
        self._lab = lab
        self._dependencies = dependencies
        self._listener = listener

    def revert_leftover_fault(self) -> None:
        """Revert the fault that a killed run left behind. Raise GridError if that fails."""
        leftover = self._dependencies.record.load()
        if leftover is None:
            return
        name, targets = leftover
        self._listener(SuiteMessage(f"an earlier run was killed during {name}; reverting its fault"))
        for scenario in catalogue():
            if scenario.name == name:
                revert_fault(scenario, targets, self._dependencies)

    def run(self, scenarios: Sequence[Scenario]) -> Iterator[ScenarioResult]:
        """Yield each scenario's result as it finishes. The fault is reverted on any exception, including Ctrl-C.

        Raises:
            ChaosHalted: the lab is unhealthy before a scenario, or still unhealthy after its manual repair.
        """
        for number, scenario in enumerate(scenarios, 1):
            reason = scenario.obstacle(self._dependencies.ground)
            if reason is None:
                self._listener(ScenarioStarted(scenario.name, f"{number}/{len(scenarios)}", scenario.sentence))
                result = self._run_scenario(scenario)
            else:
                result = replace(empty_result(scenario, utc_timestamp()), skipped=reason)
            self._listener(ScenarioFinished(result))
            yield result
            if result.left:
                raise ChaosHalted(
                    f"{self._lab} is not healthy after {scenario.name}: {summarize_problems(result.said)}",
                    f"trivet status {self._lab}",
                )

    def _run_scenario(self, scenario: Scenario) -> ScenarioResult:
        try:
            return ScenarioRun(self._lab, scenario, self._dependencies, self._listener).run()
        except NotBroken as error:
            return replace(empty_result(scenario, utc_timestamp()), missed=(error.message,))


class ScenarioRun:
    def __init__(self, lab: str, scenario: Scenario, dependencies: Dependencies, listener: Listener) -> None:
        self._lab = lab
        self._scenario = scenario
        self._dependencies = dependencies
        self._listener = listener
        self._started_at = utc_timestamp()

    def run(self) -> ScenarioResult:
        """Run the scenario. The fault is reverted even after an exception.

        Raises:
            ChaosHalted: the lab is unhealthy, or accepts no order, before the injection.
        """
        dependencies = self._dependencies
        with dependencies.eyes() as observer:
            if self._wait_until_stable(observer, dependencies.pace.healthy) is None:
                summary = summarize_problems(latest_problems(observer))
                raise ChaosHalted(
                    f"{self._lab} is not healthy before {self._scenario.name}: {summary}",
                    f"trivet status {self._lab}",
                )
            dependencies.come_home()
            dependencies.ground.agents_forget()
            targets = select_targets(self._scenario.where, dependencies.ground.nodes, observer.facts())
            load = dependencies.load(self._scenario.name)
            load.start()
            try:
                return self._inject_and_measure(targets, observer, load)
            except BaseException:
                with defer_signals(), suppress(TrivetError):
                    load.stop(hurry=True)
                raise

    def _inject_and_measure(self, targets: Targets, observer: Observer, load: Load) -> ScenarioResult:
        clock, timing, scenario = self._dependencies.clock, self._dependencies.pace, self._scenario
        clock.sleep(timing.before)
        self._wait_for_first_order(load)
        load.mark("during")
        injected = clock.time()
        self._listener(Injecting(scenario.name, targets.victims))
        with self._revert_on_error(targets):
            scenario.inject(self._dependencies.ground, targets)
            clock.sleep(scenario.lasts)
            if scenario.verify is not None:
                scenario.verify(self._dependencies.ground, targets)
            undone = self._undo(targets, load, injected)
            samples = self._wait_until_stable(observer, scenario.limit)
            problems = () if samples else latest_problems(observer)
            still_unhealthy = not samples and not self._repair_manually(targets, observer)
        load.mark("after")
        clock.sleep(timing.after)
        report = load.stop()
        result = build_result(
            scenario,
            self._started_at,
            targets.victims,
            measure_impact(report, self._dependencies.homes, targets.victims, load.orders()),
            first_detection(samples or observer.health_samples(), observer.detector_events(), injected),
            find_recovery(samples, injected, undone) if samples else None,
            problems,
            still_unhealthy=still_unhealthy,
        )
        return replace(result, serving_again_seconds=serving_again(observer.health_samples(), injected, undone))

    def _wait_for_first_order(self, load: Load) -> None:
        """Wait until there is an order that the fault could lose. At a low rate, that takes many seconds."""
        clock, timing = self._dependencies.clock, self._dependencies.pace
        deadline = clock.time() + timing.first_order
        while load.places_orders and not load.orders():
            if clock.time() >= deadline:
                raise ChaosHalted(
                    f"{self._lab} accepted no order in {timing.first_order:g} s before {self._scenario.name}",
                    f"trivet logs {self._lab} php",
                )
            clock.sleep(timing.poll)

    @contextmanager
    def _revert_on_error(self, targets: Targets) -> Iterator[None]:
        """Record the fault for the duration of the context, and revert it on an exception."""
        self._dependencies.record.save(self._scenario.name, targets)
        try:
            yield
        except BaseException:
            revert_fault(self._scenario, targets, self._dependencies)
            raise
        self._dependencies.record.clear()

    def _undo(self, targets: Targets, load: Load, injected: float) -> float | None:
        """Revert the fault if the scenario has an undo action, and return the time of the revert."""
        if self._scenario.undo is None:
            return None
        with defer_signals():
            self._scenario.undo(self._dependencies.ground, targets)
        load.mark("undone")
        undone = self._dependencies.clock.time()
        self._listener(FaultReverted(self._scenario.name, round(undone - injected, 1)))
        return undone

    def _repair_manually(self, targets: Targets, observer: Observer) -> bool:
        """Apply the manual repair and return whether the lab becomes healthy."""
        summary = summarize_problems(latest_problems(observer))
        self._listener(ManualRepair(self._scenario.name, f"not healthy within {self._scenario.limit:g} s: {summary}"))
        if self._scenario.mend is not None:
            try:
                self._scenario.mend(self._dependencies.ground, targets)
            except TrivetError as error:
                self._listener(SuiteMessage(f"manual repair failed: {error.message}", self._scenario.name))
        return self._wait_until_stable(observer, self._dependencies.pace.mended) is not None

    def _wait_until_stable(self, observer: Observer, seconds: float) -> list[HealthSample] | None:
        """Wait until the lab stays healthy for the stabilization period. Return the samples, or None on timeout."""
        clock, timing = self._dependencies.clock, self._dependencies.pace
        since = clock.time()
        while not is_stable(samples := observer.health_samples(), since, timing.stable):
            if clock.time() - since >= seconds:
                return None
            clock.sleep(timing.poll)
        return samples


def revert_fault(scenario: Scenario, targets: Targets, dependencies: Dependencies) -> None:
    """Undo or repair an interrupted fault and clear its record, deferring signals until that is done.

    Raises:
        GridError: the action failed. The record is kept for the next run.
    """
    action = scenario.undo or scenario.mend
    with defer_signals():
        if action is not None:
            action(dependencies.ground, targets)
        dependencies.record.clear()


def latest_problems(observer: Observer) -> tuple[str, ...]:
    """Return the problems of the latest failed health check. If the lab flaps, that may not be the latest check."""
    return next((sample.words for sample in reversed(observer.health_samples()) if not sample.healthy), ())


def summarize_problems(problems: Sequence[str]) -> str:
    return "; ".join(problems[:MAX_LISTED_PROBLEMS]) or "it did not stay healthy for long enough"


def utc_timestamp() -> str:
    return datetime.now(UTC).isoformat(timespec="seconds")


def select_targets(where: Where, nodes: Sequence[str], facts: ClusterFacts) -> Targets:
    """Select the targets from `nodes`, which are ordered by ID. Prefer the last node with the fewest roles.

    Raises:
        ChaosHalted: the holder of the required role is unknown.
    """
    if where is Where.ALL:
        return Targets(tuple(nodes), ())
    roles = [writer(facts), redis_primary(facts, "cache"), redis_primary(facts, "session")]
    required = dict(zip((Where.WRITER, Where.CACHE_PRIMARY, Where.SESSION_PRIMARY), roles, strict=True))
    excluded = dict(zip((Where.READER, Where.CACHE_REPLICA, Where.SESSION_REPLICA), roles, strict=True))
    if where is not Where.QUIET and (required | excluded)[where] is None:
        raise ChaosHalted(f"cannot determine which node is {where}")
    candidates = [node for node in nodes if node != excluded.get(where)]
    victim = required.get(where) or min(reversed(candidates), key=roles.count)
    return Targets((victim,), tuple(node for node in nodes if node != victim))
