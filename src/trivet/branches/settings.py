# SPDX-License-Identifier: GPL-3.0-or-later
"""Operator settings for branch environments."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.model.grid import SINGLE_MACHINE, Machines

MAX_ACTIVE = 8


@dataclass(frozen=True, slots=True)
class Settings:
    """The settings of one grid.

    Attributes:
        domain: The parent domain of the environments' host names.
        most_active: Maximum number of active environments per project.
        outbound: Whether containers may access the internet.
    """

    domain: str = "integration.internal"
    most_active: int = MAX_ACTIVE
    outbound: bool = True
    machines: Machines = SINGLE_MACHINE
