# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify every acknowledged order on every node after the load has stopped."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from trivet.probe.failures import FailureKind, RequestFailed
from trivet.probe.http import Endpoint
from trivet.probe.report import NodeOrders, Orders
from trivet.probe.settings import ProbeSettings
from trivet.probe.workload import AcknowledgedOrder, Application

POLL_SECONDS = 1.0

Loss = tuple[AcknowledgedOrder, FailureKind, str]


@dataclass(frozen=True, slots=True)
class NodeListing:
    """One node's order numbers for each of this run's keys, or the error from querying it."""

    url: str
    numbers: Mapping[str, Sequence[int]]
    error: str | None = None

    def missing(self, order: AcknowledgedOrder) -> bool:
        """Return whether the node was queried successfully and lacks the order."""
        return self.error is None and order.number not in self.numbers.get(order.key, ())

    def duplicate(self, key: str) -> bool:
        """Return whether the key produced more than one order, acknowledged or not."""
        return len(self.numbers.get(key, ())) > 1

    def has_once(self, order: AcknowledgedOrder) -> bool:
        """Return whether the order exists and is the only one with its key."""
        return list(self.numbers.get(order.key, ())) == [order.number]


class OrderVerifier:
    """Polls every node for the run's orders until all are found or `verify_timeout` expires.

    It can be cancelled at any time; the last complete poll is then the result.
    """

    def __init__(self, application: Application, settings: ProbeSettings) -> None:
        self._application = application
        self._ledger = application.ledger
        self._acknowledged = application.ledger.acknowledged.values()
        self._keys = self._ledger.keys
        self._settings = settings
        urls = (settings.verify_urls or settings.urls) if self._keys else ()
        self.listings = [NodeListing(url, {}, "not checked: the run was aborted") for url in urls]

    async def run(self) -> None:
        """Poll until no order is missing, to allow for replication lag."""
        deadline = asyncio.get_running_loop().time() + self._settings.verify_timeout
        while True:
            self.listings = await asyncio.gather(*(self._query_node(listing.url) for listing in self.listings))
            if self._complete or asyncio.get_running_loop().time() >= deadline:
                return
            await asyncio.sleep(POLL_SECONDS)

    def orders(self) -> Orders:
        """Summarize the last poll."""
        return Orders(
            acknowledged=len(self._acknowledged),
            found=sum(all(listing.has_once(order) for listing in self.listings) for order in self._acknowledged),
            missing=sum(any(listing.missing(order) for listing in self.listings) for order in self._acknowledged),
            duplicates=sum(any(listing.duplicate(key) for listing in self.listings) for key in self._keys),
            unacknowledged=len(self._ledger.unacknowledged),
            verified=all(listing.error is None for listing in self.listings),
            nodes=tuple(self._summarize_node(listing) for listing in self.listings),
        )

    def losses(self) -> list[Loss]:
        """List the acknowledged orders that are missing or duplicated, with the affected nodes."""
        losses: list[Loss] = []
        for order in self._acknowledged:
            missing = [listing.url for listing in self.listings if listing.missing(order)]
            if missing:
                detail = f"order {order.number} is missing on {', '.join(missing)}"
                losses.append((order, FailureKind.ORDER_LOST, detail))
            duplicate = [listing.url for listing in self.listings if listing.duplicate(order.key)]
            if duplicate:
                detail = f"key {order.key} of order {order.number} produced duplicate orders on {', '.join(duplicate)}"
                losses.append((order, FailureKind.ORDER_DUPLICATE, detail))
        return losses

    @property
    def _complete(self) -> bool:
        return all(
            listing.error is None and not any(listing.missing(order) for order in self._acknowledged)
            for listing in self.listings
        )

    def _summarize_node(self, listing: NodeListing) -> NodeOrders:
        return NodeOrders(
            url=listing.url,
            found=sum(listing.has_once(order) for order in self._acknowledged),
            missing=tuple(sorted(order.number for order in self._acknowledged if listing.missing(order))),
            duplicates=tuple(
                sorted(number for key in self._keys if listing.duplicate(key) for number in listing.numbers[key])
            ),
            error=listing.error,
        )

    async def _query_node(self, url: str) -> NodeListing:
        numbers: dict[str, list[int]] = {}
        settings = self._settings
        try:
            endpoint = await Endpoint.resolve(url, host=settings.host, insecure=settings.insecure)
            for order in await self._application.list_orders(endpoint):
                if order.key in self._keys:
                    numbers.setdefault(order.key, []).append(order.number)
        except (RequestFailed, OSError) as error:
            return NodeListing(url, {}, str(error))
        return NodeListing(url, numbers)
