# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the preflight checks."""

from __future__ import annotations

from trivet.machines.doctor import Examination
from trivet.machines.doctor import examine as examine_machines
from trivet.machines.remote import Nodes
from trivet.model import Environment


def examine(environment: Environment) -> Examination:
    """Check every machine, and test whether a gateway address can move. Leaves no changes behind."""
    with Nodes(environment) as nodes:
        return examine_machines(nodes, gateway=True)
