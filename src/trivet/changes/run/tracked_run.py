# SPDX-License-Identifier: GPL-3.0-or-later
"""Lease and journal for runs that cannot be resumed, such as a converge.

The journal has two lines: the plan and the outcome. An unfinished run blocks nothing, and counts as interrupted once
its lease has expired.
"""

from __future__ import annotations

import os
import socket
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from typing import Any

from trivet.changes.run.copies import NodeJournals
from trivet.changes.run.journal import Journal
from trivet.changes.run.lease import HeldLease, Lease, run_owner
from trivet.changes.run.steps import error_text
from trivet.errors import LeaseHeld
from trivet.machines.remote import Nodes
from trivet.node.health.facts import LeaseMode


@dataclass(slots=True)
class TrackedRun:
    """A run in progress.

    Attributes:
        journal: id of its journal.
        result: data to store in the journal's last line.
        failure: set this to record the run as failed without raising an exception.
    """

    lease: HeldLease
    owner: str
    journal: str
    result: dict[str, Any] = field(default_factory=dict)
    failure: str = ""


@contextmanager
def track_run(
    nodes: Nodes, kind: str, purpose: str, *, mode: LeaseMode = LeaseMode.HANDS_OFF, leased: bool = True
) -> Iterator[TrackedRun]:
    """Hold the environment's lease and record the run's start and outcome. Journal writes need no majority.

    Args:
        kind: the type of run, in one word.
        purpose: shown to other operators.
        mode: what the lease blocks.
        leased: False if the nodes have no agents yet. The run is then known only locally until it ends.

    Raises:
        LeaseHeld: another run holds the lease. Nothing is recorded.
    """
    environment, owner = nodes.environment, run_owner()
    held: AbstractContextManager[HeldLease] = (
        Lease(nodes, owner, purpose, mode=mode) if leased else nullcontext(_NoLease())
    )
    with held as lease:
        journal = Journal.begin(environment.label, owner, NodeJournals(nodes))
        names = [node.name for node in environment.machines]
        change = {"kind": kind, "summary": purpose, "nodes": names, "resumable": False}
        process = None if leased else {"host": socket.gethostname(), "pid": os.getpid()}
        journal.write("plan", owner=owner, plan={"environment": environment.name, "change": change}, process=process)
        run = TrackedRun(lease, owner, journal.id)
        started = time.monotonic()

        def finish(outcome: str, **values: Any) -> None:
            journal.write(outcome, **values, seconds=round(time.monotonic() - started, 1), result=run.result)

        try:
            yield run
        except BaseException as error:
            if isinstance(error, LeaseHeld):
                journal.write_locally_only()
            finish("run failed", error=error_text(error))
            raise
        if run.failure:
            finish("run failed", error=run.failure)
        else:
            finish("done")


class _NoLease:
    """Placeholder lease for an environment without a majority of agents, where no run can acquire one."""

    def check(self) -> None:
        """Never fail."""
