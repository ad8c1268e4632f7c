# SPDX-License-Identifier: GPL-3.0-or-later
"""Determine the application's base URLs: HTTPS if HTTP redirects there, otherwise HTTP."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from trivet.probe.failures import RequestFailed
from trivet.probe.http import Endpoint, get_once

TIMEOUT_SECONDS = 10.0
"""Allows for the home page of an application that has just started."""


def base_urls(addresses: Sequence[str], host: str) -> tuple[str, ...]:
    """Return the application's base URL at each gateway address, for the domain name `host`.

    The proxy, the project's routes or the application may each redirect to HTTPS, so a request is the only way to know.
    All addresses behave alike, so the first response decides. If none responds, HTTP is used.
    """
    # Use another thread, because the caller's may already run an event loop, as in a notebook.
    with ThreadPoolExecutor(1) as pool:
        scheme = pool.submit(asyncio.run, _detect_scheme(addresses, host)).result()
    return tuple(f"{scheme}://{address}" for address in addresses)


async def _detect_scheme(addresses: Sequence[str], host: str) -> str:
    for address in addresses:
        try:
            async with asyncio.timeout(TIMEOUT_SECONDS):
                endpoint = await Endpoint.resolve(f"http://{address}", host=host, insecure=False)
                response = await get_once(endpoint, "/", {}, TIMEOUT_SECONDS)
        except (OSError, TimeoutError, RequestFailed):
            continue
        secure = 300 <= response.status < 400 and response.headers.get("location", "").startswith("https://")
        return "https" if secure else "http"
    return "http"
