# SPDX-License-Identifier: GPL-3.0-or-later
"""Step bookkeeping shared by all changes: lease and stop checks, journal lines and events."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from trivet.changes.run.events import Listener, StepEnded, StepStarted
from trivet.changes.run.journal import Journal
from trivet.changes.run.lease import HeldLease
from trivet.changes.run.stop import StopRequest
from trivet.errors import LeaseHeld


@dataclass(frozen=True, slots=True)
class StepContext:
    """The lease, journal, listener and stop request of a running change.

    ``stop`` is set by the local operator. Stop requests from other operators arrive through the journal.
    """

    lease: HeldLease
    journal: Journal
    listener: Listener
    stop: StopRequest

    def check_lease(self, before: str, **subject: Any) -> None:
        """Raise LeaseHeld if the lease is lost, since its new holder may be working on the same node.

        Args:
            before: the step that would run next.
            subject: additional fields for the journal line.
        """
        try:
            self.lease.check()
        except LeaseHeld as error:
            self.journal.write_locally_only()
            self.journal.write("lease lost", **subject, before=before, error=error.message)
            raise

    def stopped_by(self) -> str:
        """Return who requested a stop and record it in the journal. Return an empty string if there is no request."""
        by = self.stop.by or self.journal.stop_requested_by or ""
        if by:
            self.journal.write("stop requested", by=by)
        return by

    def begin(self, step: str, *, node: str | None = None, majority: bool = False, **subject: Any) -> None:
        """Record the start of a step, before any of it runs.

        Args:
            node: None if the step applies to all nodes of the change at once.
            majority: raise ChangeHalted unless a majority of nodes stores the line.
        """
        self.journal.write("begin", majority=majority, **_step_fields(step, node, subject))
        self.listener(StepStarted(step, node))

    def do(self, step: str, work: Callable[[], None], *, node: str | None = None, **subject: Any) -> float:
        """Run a step, record its end or failure, and return its duration in seconds."""
        fields = _step_fields(step, node, subject)
        started = time.monotonic()
        try:
            work()
        except BaseException as error:
            self.journal.write("failed", **fields, error=error_text(error))
            raise
        seconds = round(time.monotonic() - started, 2)
        self.journal.write("end", **fields, seconds=seconds)
        self.listener(StepEnded(step, seconds, node))
        return seconds

    @contextmanager
    def halting(self, remaining: Callable[[], list[str]]) -> Iterator[None]:
        """Record the change as halted if the block raises. ``remaining`` returns the unfinished nodes."""
        try:
            yield
        except BaseException as error:
            self.journal.write("halted", error=error_text(error), remaining=remaining())
            raise


def error_text(error: BaseException) -> str:
    if isinstance(error, KeyboardInterrupt):
        return "interrupted by the operator"
    return str(error) or type(error).__name__


def _step_fields(step: str, node: str | None, fields: dict[str, Any]) -> dict[str, Any]:
    return {**({} if node is None else {"node": node}), **fields, "step": step}
