# SPDX-License-Identifier: GPL-3.0-or-later
"""A read-only workload for any site, with pages discovered from its sitemap or its home page.

Safe in production: it sends only GET requests, only to the site itself, and only for pages that robots.txt allows and
that do not look like actions (log out, check out, delete).
"""

from __future__ import annotations

import asyncio
import random
from collections.abc import Sequence
from dataclasses import replace
from types import MappingProxyType
from urllib.parse import urlsplit

from trivet.probe.failures import FailureKind, RequestFailed, bad_body
from trivet.probe.http import Endpoint, Response, get_once
from trivet.probe.report import WorkloadInfo
from trivet.probe.responses import read_text
from trivet.probe.workload import Discovery, Exchange, Ledger, ListedOrder, OrderCallback, Session, Workload, find_first
from trivet.probe.workloads.site import (
    Robots,
    allowed_targets,
    extract_links,
    local_target,
    parse_robots,
    sitemap_locations,
)

ACCEPT = {"Accept": "text/html,application/xhtml+xml"}
HOME = "/"
MAXIMUM_PAGES = 50
MAXIMUM_SITEMAPS = 5
DISCOVERY_SECONDS = 15.0
"""Time limit for checking pages before the load starts. Unchecked pages are not used."""
HINT = "`--workload pages` needs a site with a home page that returns 200 and is allowed by robots.txt."


class Site:
    """Builds the requests for all clients of a run. `pages` maps each path to whether it ended with ``</html>``."""

    def __init__(self, pages: dict[str, bool], seed: int) -> None:
        self.ledger = Ledger()
        self._pages = pages
        self._others = tuple(target for target in pages if target != HOME) or tuple(pages)
        self._random = random.Random(seed)

    @property
    def targets(self) -> int:
        return len(self._pages)

    def new_session(self) -> Session:
        return Session()

    def exchange(self, operation: str, session: Session, note_order: OrderCallback) -> Exchange:
        target = HOME if operation == "home" and HOME in self._pages else self._random.choice(self._others)
        expect_closing_tag = self._pages[target]

        def accept(response: Response) -> None:
            text = read_text(response)
            if not text.strip():
                raise bad_body(f"{target} is empty")
            if expect_closing_tag and not _has_closing_tag(text):
                raise bad_body(f"{target} is truncated: it has no </html>")

        return Exchange("home" if target == HOME else "page", "GET", target, accept, ACCEPT)

    async def list_orders(self, endpoint: Endpoint) -> list[ListedOrder]:
        return []


async def discover(discovery: Discovery) -> Site:
    """Discover the site's pages that currently return 200."""
    # The timeout covers a single request, so add the time for checking the pages.
    extended = replace(discovery, timeout=discovery.timeout + DISCOVERY_SECONDS)
    pages = await find_first(extended, lambda endpoint: _discover_pages(endpoint, discovery.timeout), HINT)
    return Site(pages, discovery.seed)


async def _discover_pages(endpoint: Endpoint, timeout: float) -> dict[str, bool]:
    site = replace(endpoint, prefix="")  # robots.txt, sitemaps and links are relative to the site root
    robots = await _fetch_robots(site, timeout)
    home = await get_once(endpoint, HOME, ACCEPT, timeout) if robots.allows(endpoint.prefix + HOME) else None
    hosts, base = _host_names(endpoint), f"{urlsplit(endpoint.url).scheme}://{endpoint.authority}{endpoint.prefix}/"
    candidates = await _sitemap_pages(site, robots, hosts, base, timeout)
    if not candidates and home is not None:
        candidates = allowed_targets(extract_links(read_text(home)), base, hosts, robots)
    pages = {}
    if home is not None:
        pages[HOME] = _has_closing_tag(read_text(home))
    relative = [
        target.removeprefix(endpoint.prefix) for target in candidates if target.startswith(endpoint.prefix + "/")
    ]
    await _check_pages(endpoint, [target for target in _sample(relative) if target != HOME], pages, timeout)
    if not pages:
        raise bad_body("found no page that may be requested")
    return pages


async def _fetch_robots(endpoint: Endpoint, timeout: float) -> Robots:
    response = await get_once(endpoint, "/robots.txt", {"Accept": "text/plain"}, timeout)
    if response.status >= 500:
        # RFC 9309: if robots.txt is unreachable, nothing is allowed.
        raise RequestFailed(FailureKind.STATUS_5XX, f"status {response.status} for /robots.txt")
    return parse_robots(response.body.decode("utf-8", "replace")) if response.status == 200 else Robots()


async def _sitemap_pages(
    endpoint: Endpoint, robots: Robots, hosts: frozenset[str], base: str, timeout: float
) -> list[str]:
    """List the pages in the site's sitemaps, reading at most MAXIMUM_SITEMAPS of them."""
    queue = list(robots.sitemaps) or ["/sitemap.xml"]
    visited: set[str] = set()
    locations: list[str] = []
    while queue and len(visited) < MAXIMUM_SITEMAPS:
        target = local_target(queue.pop(0), base, hosts)
        if target is None or target in visited:
            continue
        visited.add(target)
        response = await get_once(endpoint, target, {"Accept": "application/xml,text/xml"}, timeout)
        if response.status == 200:
            pages, nested = sitemap_locations(response.body)
            locations += pages
            queue += nested
    return allowed_targets(locations, base, hosts, robots)


async def _check_pages(endpoint: Endpoint, targets: Sequence[str], pages: dict[str, bool], timeout: float) -> None:
    """Request each target in sequence, and add those that return HTML to `pages`."""
    now = asyncio.get_running_loop().time
    deadline = now() + DISCOVERY_SECONDS
    for target in targets:
        if now() >= deadline:
            return
        try:
            async with asyncio.timeout_at(min(deadline, now() + timeout)):
                response = await get_once(endpoint, target, ACCEPT, timeout)
        except (RequestFailed, TimeoutError):
            continue
        if response.status == 200 and "html" in response.headers.get("content-type", "") and response.body.strip():
            pages[target] = _has_closing_tag(read_text(response))


def _sample(targets: Sequence[str]) -> list[str]:
    """Sample evenly, because a sitemap lists its pages grouped by kind."""
    step = max(1, -(-len(targets) // MAXIMUM_PAGES))
    return list(targets[::step])


def _host_names(endpoint: Endpoint) -> frozenset[str]:
    """Return the site's host names, from the Host header and the URL, with and without the port."""
    name = endpoint.authority.lower()
    url = urlsplit(endpoint.url)
    return frozenset({name, name.rpartition(":")[0] or name, (url.hostname or "").lower(), url.netloc.lower()})


def _has_closing_tag(text: str) -> bool:
    return "</html>" in text[-4096:].lower()


PAGES = Workload(
    described=WorkloadInfo(name="pages", mix="pages, GET only", writes=(), orders=None),
    weights=MappingProxyType({"home": 20.0, "page": 80.0}),
    find=discover,
)
