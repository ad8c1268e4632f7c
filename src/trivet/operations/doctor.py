# SPDX-License-Identifier: GPL-3.0-or-later
"""What would go wrong in an environment, before anything is touched."""

from __future__ import annotations

from trivet.machines.doctor import Examination
from trivet.machines.doctor import examine as examine_machines
from trivet.machines.remote import Nodes
from trivet.model import Environment


def examine(environment: Environment) -> Examination:
    """Look at every machine of an environment, and try whether a gateway address moves. Nothing stays changed."""
    with Nodes(environment) as nodes:
        return examine_machines(nodes, gateway=True)
