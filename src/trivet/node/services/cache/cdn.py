# SPDX-License-Identifier: GPL-3.0-or-later
"""Forward purges to the Fastly or Cloudflare API."""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import Iterable, Sequence
from itertools import islice

from trivet.node.services.cache.keys import ALL
from trivet.node.services.cache.settings import Settings

FASTLY = "fastly"
KEYS_PER_CALL = {FASTLY: 256, "cloudflare": 100}
MAX_CALLS = 10
"""If more calls would be needed, one call purges all pages. Cloudflare's free plan allows five per minute."""
MAX_KEY_LENGTH = 1024
"""Both APIs reject longer keys. Varnish does not let the CDN cache a page that has one."""
PAUSE_SECONDS, MAX_PAUSE_SECONDS = 0.25, 30.0
TIMEOUT_SECONDS = 10.0

logger = logging.getLogger(__name__)


class Cdn:
    """A queue of keys to purge, retried until the API accepts them.

    Attributes:
        failure: Why the last call failed; empty if it succeeded.
    """

    def __init__(self, settings: Settings) -> None:
        self.failure = ""
        self._settings = settings
        self._pending: set[str] = set()
        self._waiting = asyncio.Event()

    def enqueue(self, keys: Iterable[str]) -> None:
        self._pending.update(key for key in keys if len(key) <= MAX_KEY_LENGTH)
        if ALL in self._pending or len(self._pending) > MAX_CALLS * KEYS_PER_CALL[self._settings.cdn]:
            self._pending = {ALL}
        self._waiting.set()

    async def serve(self) -> None:
        """Send the queued keys forever, one call at a time."""
        pause = PAUSE_SECONDS
        while True:
            while not self._pending:
                self._waiting.clear()
                await self._waiting.wait()
            batch = list(islice(self._pending, KEYS_PER_CALL[self._settings.cdn]))
            self._pending.difference_update(batch)
            self.failure = await asyncio.to_thread(self._call, batch)
            pause = min(2 * pause, MAX_PAUSE_SECONDS) if self.failure else PAUSE_SECONDS
            if self.failure:
                logger.warning("%s", self.failure)
                self.enqueue(batch)
            await asyncio.sleep(pause)

    def _call(self, keys: Sequence[str]) -> str:
        """Purge keys. Return an error message, or an empty string on success."""
        # Imported here: these modules would be a third of the memory of a relay without a CDN.
        import http.client
        from urllib.parse import urlsplit

        settings, api = self._settings, urlsplit(self._settings.cdn_api)
        if settings.cdn == FASTLY:
            path, body = f"/service/{settings.cdn_id}/purge", {"surrogate_keys": keys}
            headers = {"Fastly-Key": settings.cdn_token}
        else:
            path, body = f"/zones/{settings.cdn_id}/purge_cache", {"tags": keys}
            headers = {"Authorization": f"Bearer {settings.cdn_token}"}
        connect = http.client.HTTPSConnection if api.scheme == "https" else http.client.HTTPConnection
        connection = connect(api.netloc, timeout=TIMEOUT_SECONDS)
        try:
            headers |= {"Content-Type": "application/json", "Accept": "application/json"}
            connection.request("POST", api.path.rstrip("/") + path, json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read(4096).decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            return f"purge request to {api.netloc} failed: {str(error) or type(error).__name__}"
        finally:
            connection.close()
        if response.status == http.client.OK and '"success":false' not in "".join(text.split()):
            return ""
        return (
            f"{api.netloc} rejected a purge: status {response.status}, {text.replace(settings.cdn_token, '…')[:200]!r}"
        )
