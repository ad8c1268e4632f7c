# SPDX-License-Identifier: GPL-3.0-or-later
"""Warm the cache with the pages that guests have requested most often from this node's Varnish.

The list comes from Varnish's in-memory log, which has the last few thousand requests and costs nothing until read.
"""

from __future__ import annotations

import asyncio
import logging
import math
import re
import time
from collections import Counter
from typing import NamedTuple

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.services.cache import wire
from trivet.node.specs.cache import PORT
from trivet.node.specs.gateway import HTTP_PORT, HTTPS_PORT

USER_AGENT = "trivet-agent"
PAGE_SECONDS = 60.0
MAX_FAILURES = 5
LOG_QUERY = 'VCL_Log ~ "^page:"'
"""The VCL logs such a line for each cached page served to a guest."""
_LINE = re.compile(r"https? [!-~]+ /[!-~]{0,1700}")
"""A longer line may have been truncated."""

logger = logging.getLogger(__name__)


class Page(NamedTuple):
    scheme: str
    host: str
    target: str

    @property
    def headers(self) -> dict[str, str]:
        """The headers that HAProxy would send for a guest."""
        return {
            "Host": self.host,
            "User-Agent": USER_AGENT,
            "Accept-Encoding": "gzip",
            "X-Forwarded-Proto": self.scheme,
            "X-Forwarded-Port": str((HTTPS_PORT if self.scheme == "https" else HTTP_PORT).default),
            "X-Trivet-Client": "127.0.0.1",
        }


def most_requested(log: str, count: int) -> list[Page]:
    """Return the most frequent pages in ``SCHEME HOST TARGET`` lines. Single requests are ignored as crawlers."""
    pages = Counter(line for line in log.split("\n") if _LINE.fullmatch(line))
    # varnishncsa uses C escapes.
    popular = (line.encode().decode("unicode_escape") for line, times in pages.most_common(count) if times > 1)
    return [Page(*line.split(" ", 2)) for line in popular]


async def warm(address: str, count: int, candidate: str = "", seconds: float | None = None) -> int:
    """Request the pages one at a time, and return how many succeeded.

    Args:
        candidate: Fetch them from this instance, which is not active yet.
        seconds: Stop after this time. Without it, idle half of the time, so that customers come first.
    """
    argv = ["varnishncsa", "-d", "-q", LOG_QUERY, "-F", "%{VCL_Log:page}x"]
    try:
        pages = most_requested((await asyncio.to_thread(run_command, argv, 30.0)).stdout, count)
    except (AgentError, ValueError) as error:
        logger.warning("cannot warm the cache: %s", error)
        return 0
    warmed = failures = 0
    extra, deadline = {"X-Trivet-Candidate": candidate} if candidate else {}, time.monotonic() + (seconds or math.inf)
    for page in pages:
        if (started := time.monotonic()) > deadline:
            break
        try:
            headers, timeout = page.headers | extra, seconds or PAGE_SECONDS
            await wire.request(address, PORT.default, "GET", headers, target=page.target, seconds=timeout)
            warmed += 1
        except wire.FAILURES as error:
            if (failures := failures + 1) == MAX_FAILURES:
                logger.warning("stopped warming after %d failures; last error: %r", failures, error)
                break
        await asyncio.sleep(0 if seconds else time.monotonic() - started)
    if pages:
        logger.info("warmed %d pages", warmed)
    return warmed
