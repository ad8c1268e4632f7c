# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a sequence of scenarios on one lab."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from trivet.changes.run.events import Listener, ignore_event
from trivet.chaos.dependencies import Dependencies
from trivet.chaos.events import ScenarioFinished, ScenarioStarted, SuiteMessage
from trivet.chaos.result import ScenarioResult, no_effect_result, skipped_result
from trivet.chaos.scenario import Scenario
from trivet.chaos.scenario_run import ScenarioRun, revert_fault, summarize_problems, utc_timestamp
from trivet.chaos.scenarios import catalogue
from trivet.errors import ChaosHalted, NotBroken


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
                position = f"{number}/{len(scenarios)}"
                self._listener(ScenarioStarted(scenario.name, position, scenario.sentence))
                result = self._run_scenario(scenario)
            else:
                result = skipped_result(scenario, utc_timestamp(), reason)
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
            return no_effect_result(scenario, utc_timestamp(), error.message)
