# SPDX-License-Identifier: GPL-3.0-or-later
"""What an operator may set of Integration."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.model.grid import ALONE, Machines

MOST_ACTIVE = 8


@dataclass(frozen=True, slots=True)
class Settings:
    """The settings of one grid.

    Attributes:
        domain: that the hosts of environments are below.
        most_active: how many environments of a project run at once.
        outbound: whether containers reach the world.
        machines: that environments live on.
    """

    domain: str = "integration.internal"
    most_active: int = MOST_ACTIVE
    outbound: bool = True
    machines: Machines = ALONE
