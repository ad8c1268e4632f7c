# SPDX-License-Identifier: GPL-3.0-or-later
"""Passes purges on to the API of Fastly or Cloudflare."""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import Iterable, Sequence
from itertools import islice

from trivet.node.services.cache.keys import ALL
from trivet.node.services.cache.settings import Settings

FASTLY = "fastly"
KEYS_A_CALL = {FASTLY: 256, "cloudflare": 100}
MOST_CALLS = 10
"""Where more are owed, all pages are purged by one. Cloudflare's free plan takes five a minute."""
LONGEST_KEY = 1024
"""Both refuse a longer one. Varnish offers them no page that has one."""
PAUSE_SECONDS, LONGEST_PAUSE_SECONDS = 0.25, 30.0
ANSWER_SECONDS = 10.0

logger = logging.getLogger(__name__)


class Cdn:
    """Owes keys until the API has taken them.

    Attributes:
        failure: why it did not take the last ones.
    """

    def __init__(self, settings: Settings) -> None:
        self.failure = ""
        self._settings = settings
        self._owed: set[str] = set()
        self._waiting = asyncio.Event()

    def owe(self, keys: Iterable[str]) -> None:
        """Note keys for the next call."""
        self._owed.update(key for key in keys if len(key) <= LONGEST_KEY)
        if ALL in self._owed or len(self._owed) > MOST_CALLS * KEYS_A_CALL[self._settings.cdn]:
            self._owed = {ALL}
        self._waiting.set()

    async def serve(self) -> None:
        """One call after the other, for ever."""
        pause = PAUSE_SECONDS
        while True:
            while not self._owed:
                self._waiting.clear()
                await self._waiting.wait()
            batch = list(islice(self._owed, KEYS_A_CALL[self._settings.cdn]))
            self._owed.difference_update(batch)
            self.failure = await asyncio.to_thread(self._call, batch)
            pause = min(2 * pause, LONGEST_PAUSE_SECONDS) if self.failure else PAUSE_SECONDS
            if self.failure:
                logger.warning("%s", self.failure)
                self.owe(batch)
            await asyncio.sleep(pause)

    def _call(self, keys: Sequence[str]) -> str:
        """Why it failed; empty when it did not."""
        # Not at the head: they are a third of the memory of a relay without a CDN.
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
        connection = connect(api.netloc, timeout=ANSWER_SECONDS)
        try:
            headers |= {"Content-Type": "application/json", "Accept": "application/json"}
            connection.request("POST", api.path.rstrip("/") + path, json.dumps(body), headers)
            answer = connection.getresponse()
            text = answer.read(4096).decode(errors="replace")
        except (OSError, http.client.HTTPException) as problem:
            return f"{api.netloc} takes no purge: {problem or type(problem).__name__}"
        finally:
            connection.close()
        if answer.status == http.client.OK and '"success":false' not in "".join(text.split()):
            return ""
        return f"{api.netloc} takes no purge: status {answer.status}, {text.replace(settings.cdn_token, '…')[:200]!r}"
