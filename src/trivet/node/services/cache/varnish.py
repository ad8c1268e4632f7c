# SPDX-License-Identifier: GPL-3.0-or-later
"""Send purges and permits to the local Varnish. Without a valid permit, it neither stores nor serves cached pages."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

from trivet.node.services.cache import wire
from trivet.node.services.cache.keys import ALL
from trivet.node.specs.cache import PORT

MOST_OWED = 50_000
"""Maximum keys queued for an unresponsive Varnish. Beyond this, all pages are purged."""
BATCH_BYTES = 16_000


class Varnish:
    """A client of the local Varnish. No permit is sent while a purge is pending.

    Attributes:
        answers: Whether the last request succeeded.
    """

    def __init__(self) -> None:
        self.answers = False
        # Purges from before this process started are unknown.
        self._owed = {ALL}
        self._one_order = asyncio.Lock()

    def owe(self, keys: Iterable[str]) -> None:
        self._owed.update(keys)
        if ALL in self._owed or len(self._owed) > MOST_OWED:
            self._owed = {ALL}

    async def purge(self) -> bool:
        """Purge the queued keys and return whether all succeeded."""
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
        """Allow Varnish to cache and serve the pages of the given instances until ``until`` (epoch seconds)."""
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
