# SPDX-License-Identifier: GPL-3.0-or-later
"""Prices of cloud resources."""

from __future__ import annotations

from dataclasses import dataclass
from decimal import Decimal


@dataclass(frozen=True, slots=True)
class Item:
    """A line item. ``net`` and ``gross`` are the monthly totals for ``count`` units, without and with VAT."""

    count: int
    what: str
    net: Decimal
    gross: Decimal


@dataclass(frozen=True, slots=True)
class Price:
    """The monthly price of an environment, excluding traffic beyond the included allowance."""

    currency: str
    items: tuple[Item, ...]

    @property
    def net(self) -> Decimal:
        """The total without VAT."""
        return sum((item.net for item in self.items), Decimal())

    @property
    def gross(self) -> Decimal:
        """The total with VAT."""
        return sum((item.gross for item in self.items), Decimal())
