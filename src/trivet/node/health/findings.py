# SPDX-License-Identifier: GPL-3.0-or-later
"""Health states and findings."""

from __future__ import annotations

import enum
from collections.abc import Iterable
from dataclasses import dataclass


class State(enum.StrEnum):
    """The health of a service.

    ``unknown`` is worse than ``busy``, because an unchecked service may be in any state. It is milder than ``broken``,
    so that a failed query does not hide a known fault.
    """

    HEALTHY = "healthy"
    BUSY = "busy"
    UNKNOWN = "unknown"
    BROKEN = "broken"

    @property
    def severity(self) -> int:
        """0 for healthy, and higher for worse states."""
        return list(State).index(self)

    @property
    def exit_code(self) -> int:
        """The monitoring plugin exit code: 0 healthy, 1 busy, 2 broken, 3 unknown."""
        return {State.HEALTHY: 0, State.BUSY: 1, State.BROKEN: 2, State.UNKNOWN: 3}[self]


def worst(states: Iterable[State]) -> State:
    return max(states, key=lambda state: state.severity, default=State.HEALTHY)


HEALTHY_REASON = "everything as it should be"
"""The reason of a finding that only records a passed check. Stored reports contain this text."""


@dataclass(frozen=True)
class Finding:
    """One result of a health check, good or bad."""

    service: str
    node: str | None
    """None when it concerns the whole cluster."""
    state: State
    reason: str
    next_command: str | None = None
    """The command that the operator should run next, if any."""
    by_drain: bool = False
    """Whether a drain flag is the only cause."""
    softened: bool = False
    """Whether it was downgraded from broken to busy, because the service is drained on that node."""
    late: bool = False
    """Whether the only problem is a timeout, which overload or a cold cache can also cause."""

    @property
    def may_pass(self) -> bool:
        """Whether it may be transient, so that a change should check again before it refuses or halts."""
        return self.state is not State.BROKEN or self.late

    @property
    def is_slow_page(self) -> bool:
        """Whether the only problem is a page timeout, which more web nodes may fix."""
        return self.late and self.service == "web"

    @property
    def is_note(self) -> bool:
        """Whether it is healthy but has information for the operator."""
        return self.state is State.HEALTHY and self.reason != HEALTHY_REASON
