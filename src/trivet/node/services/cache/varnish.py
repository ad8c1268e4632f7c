# SPDX-License-Identifier: GPL-3.0-or-later
"""A relay's orders to the Varnish of its node: purges, and the permit without which it keeps and shows nothing."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

from trivet.node.services.cache import wire
from trivet.node.services.cache.keys import ALL
from trivet.node.specs.cache import PORT

MOST_OWED = 50_000
"""Keys that wait for a Varnish that does not answer. Beyond them all its pages are purged."""
BATCH_BYTES = 16_000


class Varnish:
    """It gets no permit while it has missed a purge.

    Attributes:
        answers: whether it took the last order.
    """

    def __init__(self) -> None:
        self.answers = False
        # Nobody knows what was purged before this process began.
        self._owed = {ALL}
        self._one_order = asyncio.Lock()

    def owe(self, keys: Iterable[str]) -> None:
        """Note keys for the next :meth:`purge`."""
        self._owed.update(keys)
        if ALL in self._owed or len(self._owed) > MOST_OWED:
            self._owed = {ALL}

    async def purge(self) -> bool:
        """Purge what is owed; whether all of it is done."""
        async with self._one_order:
            while self._owed:
                batch, size = [], 0
                while self._owed and size < BATCH_BYTES:
                    batch.append(self._owed.pop())
                    size += len(batch[-1]) + 1
                if not await self._order("PURGE", {"Keys": " ".join(batch)}):
                    self.owe(batch)
                    return False
        return True

    async def permit(self, until: float, instances: Iterable[str]) -> None:
        """Let it keep and show the pages of some instances.

        Args:
            until: epoch seconds.
        """
        if await self.purge():
            await self._order("PERMIT", {"Until": f"{until:.3f}", "Instances": " ".join(instances) or "none"})

    async def _order(self, method: str, headers: dict[str, str]) -> bool:
        try:
            await wire.ask("127.0.0.1", PORT.default, method, headers)
        except wire.FAILURES:
            self.answers = False
        else:
            self.answers = True
        return self.answers
