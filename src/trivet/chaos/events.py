# SPDX-License-Identifier: GPL-3.0-or-later
"""Progress events of a chaos run."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, ClassVar

from trivet.changes.run.events import Event
from trivet.chaos.result import ScenarioResult


@dataclass(frozen=True, slots=True)
class ScenarioStarted(Event):
    """A scenario has started. ``place`` is its position in the run, such as ``3/12``."""

    kind: ClassVar[str] = "scenario"
    scenario: str
    place: str
    sentence: str


@dataclass(frozen=True, slots=True)
class Injecting(Event):
    """A fault is being injected on the nodes in ``struck``."""

    kind: ClassVar[str] = "injecting"
    scenario: str
    struck: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class FaultReverted(Event):
    """The fault was reverted, ``seconds`` after its injection."""

    kind: ClassVar[str] = "undone"
    scenario: str
    seconds: float


@dataclass(frozen=True, slots=True)
class ManualRepair(Event):
    """The lab did not recover in time, so the scenario's manual repair is being applied."""

    kind: ClassVar[str] = "mending"
    scenario: str
    text: str


@dataclass(frozen=True, slots=True)
class SuiteMessage(Event):
    """A message for the operator. ``scenario`` is None if it concerns the whole run."""

    kind: ClassVar[str] = "note"
    text: str
    scenario: str | None = None


@dataclass(frozen=True, slots=True)
class ScenarioFinished(Event):
    """A scenario has finished."""

    kind: ClassVar[str] = "row"
    row: ScenarioResult

    def to_dict(self) -> dict[str, Any]:
        """Return the result's fields at the top level, next to ``event``."""
        return {"event": self.kind, **self.row.to_dict()}
