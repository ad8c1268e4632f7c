# SPDX-License-Identifier: GPL-3.0-or-later
"""Has the pages made again that guests have asked this node's Varnish for most often.

Varnish's log in memory is the list: it has the last few thousand requests, and costs nothing until it is read.
"""

from __future__ import annotations

import asyncio
import logging
import re
import time
from collections import Counter
from typing import NamedTuple

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.services.cache import wire
from trivet.node.specs.cache import PORT
from trivet.node.specs.gateway import HTTP_PORT, HTTPS_PORT

AGENT = "trivet-agent"
PAGE_SECONDS = 60.0
MOST_FAILURES = 5
WANTED = 'VCL_Log ~ "^page:"'
"""The rules log such a line for each kept page that a guest gets."""
_LINE = re.compile(r"https? [!-~]+ /[!-~]{0,1700}")
"""A longer one may have been cut off."""

logger = logging.getLogger(__name__)


class Page(NamedTuple):
    """As Varnish knows it."""

    scheme: str
    host: str
    target: str

    @property
    def headers(self) -> dict[str, str]:
        """Those that HAProxy would send for a guest."""
        return {
            "Host": self.host,
            "User-Agent": AGENT,
            "Accept-Encoding": "gzip",
            "X-Forwarded-Proto": self.scheme,
            "X-Forwarded-Port": str((HTTPS_PORT if self.scheme == "https" else HTTP_PORT).default),
            "X-Trivet-Client": "127.0.0.1",
        }


def most_wanted(log: str, count: int) -> list[Page]:
    """The first pages of lines ``SCHEME HOST TARGET``. One that was asked for once is a crawler's. Pure."""
    pages = Counter(line for line in log.split("\n") if _LINE.fullmatch(line))
    # varnishncsa escapes as C does.
    wanted = (line.encode().decode("unicode_escape") for line, times in pages.most_common(count) if times > 1)
    return [Page(*line.split(" ", 2)) for line in wanted]


async def warm(address: str, count: int) -> None:
    """One page after the other, and half of the time none: customers come first, also when the shop is slow."""
    words = ["varnishncsa", "-d", "-q", WANTED, "-F", "%{VCL_Log:page}x"]
    try:
        pages = most_wanted((await asyncio.to_thread(run_command, words, 30.0)).stdout, count)
    except (AgentError, ValueError) as problem:
        logger.warning("no page is warmed: %s", problem)
        return
    failures = 0
    for page in pages:
        began = time.monotonic()
        try:
            await wire.ask(address, PORT.default, "GET", page.headers, target=page.target, seconds=PAGE_SECONDS)
        except wire.FAILURES as problem:
            if (failures := failures + 1) == MOST_FAILURES:
                logger.warning("warming ends after %d failures, the last one %r", failures, problem)
                return
        await asyncio.sleep(time.monotonic() - began)
    if pages:
        logger.info("%d pages are warmed", len(pages) - failures)
