# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the history of operations on an environment."""

from __future__ import annotations

from trivet.changes.run.runs import RunDetails, RunSummary, list_runs, read_run
from trivet.machines.remote import Nodes
from trivet.model import Environment

SHOWN_RUNS = 20


def runs(environment: Environment, limit: int = SHOWN_RUNS) -> tuple[RunSummary, ...]:
    """Return the latest runs, newest first: changes, converges, recoveries, flag removals and user programs."""
    with Nodes(environment) as nodes:
        return list_runs(nodes, limit)


def run_details(environment: Environment, id: str) -> RunDetails:
    """Return one run with its journal entries. Raise InputError if there is no such run."""
    with Nodes(environment) as nodes:
        return read_run(nodes, id)
