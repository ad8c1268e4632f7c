# SPDX-License-Identifier: GPL-3.0-or-later
"""Orders that the application acknowledged, and orders as a node lists them."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class AcknowledgedOrder:
    """An order that the application confirmed. `due` is its scheduled time, in seconds from the start of the run."""

    number: int
    key: str
    due: float
    phase: str
    url: str


@dataclass(slots=True)
class Ledger:
    """All orders of the run: the acknowledged ones by number, and the keys of the others."""

    acknowledged: dict[int, AcknowledgedOrder] = field(default_factory=dict)
    unacknowledged: set[str] = field(default_factory=set)

    @property
    def keys(self) -> set[str]:
        """The keys of all orders, acknowledged or not."""
        return {order.key for order in self.acknowledged.values()} | self.unacknowledged


@dataclass(frozen=True, slots=True)
class ListedOrder:
    """An order as a node lists it."""

    number: int
    key: str
