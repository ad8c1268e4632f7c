# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a sequence of scenarios on one lab."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from trivet.changes.run.events import Listener, unheard
from trivet.chaos.dependencies import Parts
from trivet.chaos.events import RowMade, ScenarioBegan, SuiteNoted
from trivet.chaos.result import ScenarioResult, skipped_row, unbroken_row
from trivet.chaos.scenario import Scenario
from trivet.chaos.scenario_run import Trial, in_short, moment, take_back
from trivet.chaos.scenarios import catalogue
from trivet.errors import ChaosHalted, NotBroken


class Suite:
    """Runs scenarios, each only on a healthy lab. ``lab`` is the lab's name, used in error messages."""

    def __init__(self, lab: str, parts: Parts, listener: Listener = unheard) -> None:
        self._lab = lab
        self._parts = parts
        self._listener = listener

    def undo_left(self) -> None:
        """Revert the fault that a killed run left behind. Raise GridError if that fails."""
        leftover = self._parts.record.load()
        if leftover is None:
            return
        name, targets = leftover
        self._listener(SuiteNoted(f"an earlier run was killed during {name}; reverting its fault"))
        for scenario in catalogue():
            if scenario.name == name:
                take_back(scenario, targets, self._parts)

    def run(self, scenarios: Sequence[Scenario]) -> Iterator[ScenarioResult]:
        """Yield each scenario's result as it finishes. The fault is reverted on any exception, including Ctrl-C.

        Raises:
            ChaosHalted: the lab is unhealthy before a scenario, or still unhealthy after its manual repair.
        """
        for number, scenario in enumerate(scenarios, 1):
            reason = scenario.obstacle(self._parts.ground)
            if reason is None:
                position = f"{number}/{len(scenarios)}"
                self._listener(ScenarioBegan(scenario.name, position, scenario.sentence))
                result = self._tried(scenario)
            else:
                result = skipped_row(scenario, moment(), reason)
            self._listener(RowMade(result))
            yield result
            if result.left:
                raise ChaosHalted(
                    f"{self._lab} is not healthy after {scenario.name}: {in_short(result.said)}",
                    f"trivet status {self._lab}",
                )

    def _tried(self, scenario: Scenario) -> ScenarioResult:
        try:
            return Trial(self._lab, scenario, self._parts, self._listener).run()
        except NotBroken as error:
            return unbroken_row(scenario, moment(), error.message)
