# SPDX-License-Identifier: GPL-3.0-or-later
"""Send purges and permits to the local Varnish. Without a valid permit, it neither stores nor serves cached pages."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

from trivet.node.services.cache import wire
from trivet.node.services.cache.keys import ALL
from trivet.node.specs.cache import PORT

MAX_PENDING_KEYS = 50_000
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
        self._pending = {ALL}
        self._lock = asyncio.Lock()

    def enqueue(self, keys: Iterable[str]) -> None:
        self._pending.update(keys)
        if ALL in self._pending or len(self._pending) > MAX_PENDING_KEYS:
            self._pending = {ALL}

    async def purge(self) -> bool:
        """Purge the queued keys and return whether all succeeded."""
        async with self._lock:
            while self._pending:
                batch, size = [], 0
                while self._pending and size < BATCH_BYTES:
                    batch.append(self._pending.pop())
                    size += len(batch[-1]) + 1
                if not await self._send("PURGE", {"Keys": " ".join(batch)}):
                    self.enqueue(batch)
                    return False
        return True

    async def permit(self, until: float, instances: Iterable[str]) -> None:
        """Allow Varnish to cache and serve the pages of the given instances until ``until`` (epoch seconds)."""
        headers = {"Instances": " ".join(instances) or "none"}
        # A frozen Varnish reads its queued requests when it resumes, so it must not be sent valid permits meanwhile.
        if not self.answers and not await self._send("PERMIT", {**headers, "Until": "0"}):
            return
        if await self.purge():
            await self._send("PERMIT", {**headers, "Until": f"{until:.3f}"})

    async def _send(self, method: str, headers: dict[str, str]) -> bool:
        try:
            await wire.request("127.0.0.1", PORT.default, method, headers)
        except wire.FAILURES:
            self.answers = False
        else:
            self.answers = True
        return self.answers
