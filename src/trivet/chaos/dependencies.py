# SPDX-License-Identifier: GPL-3.0-or-later
"""The dependencies of a chaos run, which unit tests replace with fakes."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Protocol

from trivet.chaos.load import Load
from trivet.chaos.observer import Observer
from trivet.chaos.record import FaultRecord
from trivet.chaos.scenario import FaultInjector


class Clock(Protocol):
    """The part of the ``time`` module that a run uses."""

    def time(self) -> float: ...

    def sleep(self, seconds: float, /) -> None: ...


@dataclass(frozen=True, slots=True)
class Timing:
    """Durations of a scenario's phases, in seconds.

    Attributes:
        before: load before the injection.
        first_order: timeout for the first accepted order after that.
        after: load after the lab has recovered.
        stable: how long the lab must stay healthy to count as recovered.
        healthy: timeout for the lab to be healthy before a scenario.
        mended: timeout for the lab to be healthy after a manual repair.
        poll: interval between checks of the observer's results.
    """

    before: float = 8.0
    after: float = 5.0
    stable: float = 8.0
    healthy: float = 180.0
    mended: float = 300.0
    poll: float = 0.5
    first_order: float = 300.0


@dataclass(frozen=True, slots=True)
class Dependencies:
    """The collaborators of a chaos run.

    Attributes:
        ground: injects the faults.
        homes: the home node of each probe URL.
        eyes: observes the lab while the context is open.
        load: creates the load for a scenario, given its name.
        record: stores the active fault, so that it can be reverted after a killed run.
        come_home: moves gateway addresses back to their home nodes, so that a node's fault also affects its address.
    """

    ground: FaultInjector
    homes: Mapping[str, str]
    eyes: Callable[[], AbstractContextManager[Observer]]
    load: Callable[[str], Load]
    record: FaultRecord
    come_home: Callable[[], None] = lambda: None
    clock: Clock = time
    pace: Timing = Timing()
